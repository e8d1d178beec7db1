package io.sluicemq.broker.alarm;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.metrics.RecentEventBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** One loop's view of the memory and disk alarms. Every loop receives the same updates. Owned by that loop. */
@LoopOwned
public final class ResourceAlarmMonitor {

    private final Loop loop;
    private final RecentEventBuffer events;
    private Consumer<String> listener;
    private String diskReason = "";
    private String memoryReason;
    private boolean active;
    private long sinceNanos;
    private long pastNanos;

    public ResourceAlarmMonitor(Loop loop, RecentEventBuffer events) {
        this.loop = loop;
        this.events = events;
    }

    /** Sets the listener that receives {@link #reason} after each update. Call once, before the loop has work. */
    public void listener(Consumer<String> listener) {
        this.listener = listener;
    }

    /** @param reason why the journal rejects messages; empty to clear the alarm */
    public void diskAlarm(String reason) {
        diskReason = reason;
        update();
    }

    /** @param reason null to clear the alarm */
    public void memoryAlarm(String reason) {
        if ((reason == null) != (memoryReason == null)) {
            memoryReason = reason;
            update();
        }
    }

    private void update() {
        String reason = reason();
        if (active != (reason != null)) {
            pastNanos = totalNanos();
            sinceNanos = loop.nanoTime();
            active = !active;
            if (loop.index() == 0) { // one event for the whole broker
                events.add(
                        BrokerEvent.Kind.SHORTAGE, "", "",
                        active ? "all producers blocked: " + reason : "resource alarm cleared");
            }
        }
        listener.accept(reason);
    }

    public boolean hasDiskAlarm() {
        return !diskReason.isEmpty();
    }

    /** The reason for the active alarm, or null. */
    public String reason() {
        return hasDiskAlarm() ? diskReason : memoryReason;
    }

    /** The total time spent in alarms, including the active one. */
    public long totalNanos() {
        return pastNanos + (active ? loop.nanoTime() - sinceNanos : 0);
    }

    /** Returns the active alarm, if any. May be called from any thread. */
    public CompletableFuture<Optional<ResourceAlarm>> query() {
        CompletableFuture<Optional<ResourceAlarm>> result = new CompletableFuture<>();
        loop.execute(() -> result.complete(Optional.ofNullable(reason())
                .map(text -> new ResourceAlarm(text, TimeUnit.NANOSECONDS.toMillis(loop.nanoTime() - sinceNanos)))));
        return result;
    }
}
