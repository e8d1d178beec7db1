package io.sluicemq.broker.resource.memory;

import io.sluicemq.base.Job;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.resource.memory.UnsentMessageBudget.Receiver;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Limits the unsent deliveries of one loop's queues that are too small for the {@link UnsentMessageBudget}. The window of a
 * consumer does not bound them, because a client can open thousands of consumers.
 *
 * <p>While memory is short, the consumers of one connection on one queue share a single window. If such deliveries still hold
 * a memory alarm, the connections that do not read are closed.
 *
 * <p>Invariant: while a window is full, a check is scheduled or running.
 */
@LoopOwned
public final class UnsentDeliveryMonitor {

    private static final long CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final LoopMemoryTracker memory;
    private final Jobs jobs;
    private final Set<SharedWindow> windows = new LinkedHashSet<>();
    /** The connections whose progress the previous check has tested. */
    private Map<Receiver, Boolean> tested = Map.of();
    private long usedBytes;
    private long publishedBytes;
    private int fullWindows;
    private boolean checking;

    UnsentDeliveryMonitor(LoopMemoryTracker memory) {
        this.memory = memory;
        this.jobs = memory.loop().jobs(Holder.BROKER);
    }

    /** @param onChanged receives whether the window is full, and must not dispatch */
    public SharedWindow open(Receiver receiver, long maxBytes, Consumer<Boolean> onChanged) {
        SharedWindow window = new SharedWindow(receiver, maxBytes, onChanged);
        windows.add(window);
        return window;
    }

    /** The unsent deliveries from one queue to one connection. */
    public final class SharedWindow {
        private final Receiver receiver;
        private final long maxBytes;
        private final Consumer<Boolean> onChanged;
        private long bytes;
        private boolean full;

        private SharedWindow(Receiver receiver, long maxBytes, Consumer<Boolean> onChanged) {
            this.receiver = receiver;
            this.maxBytes = maxBytes;
            this.onChanged = onChanged;
        }

        public boolean isFull() {
            return full;
        }

        /** Returns false if the window has become empty, which ends it. */
        public boolean adjust(long deltaBytes) {
            bytes += deltaBytes;
            usedBytes += deltaBytes;
            if (bytes == 0) {
                windows.remove(this);
            }
            update();
            if (!checking && isAboveThreshold()) {
                checking = true;
                jobs.schedule(CHECK_INTERVAL_NANOS, UnsentDeliveryMonitor.this::check);
            }
            return bytes > 0;
        }

        private void update() {
            if (full != (bytes >= maxBytes && memory.isTight() && isAboveThreshold())) {
                full = !full;
                fullWindows += full ? 1 : -1;
                onChanged.accept(full);
            }
        }
    }

    private boolean isAboveThreshold() {
        return usedBytes > memory.budget().perLoop(memory.budget().limits().unsentSmallBytes() / 4);
    }

    private void check() {
        MemoryBudget budget = memory.budget();
        long bytes = isAboveThreshold() ? usedBytes : 0;
        budget.unsentSmallBytes().add(bytes - publishedBytes);
        publishedBytes = bytes;
        boolean holdsAlarm = memory.alarms().hasMemoryAlarm()
                && budget.unsentSmallBytes().sum() > budget.limits().unsentSmallBytes();
        Map<Receiver, Boolean> before = tested;
        tested = new IdentityHashMap<>();
        jobs.run(Job.<SharedWindow>forEach(List.copyOf(windows), window -> {
            window.update();
            if (holdsAlarm && bytes > 0 && window.bytes > 0 && tested.put(window.receiver, true) == null) {
                window.receiver.checkProgress(before.containsKey(window.receiver));
            }
        }, () -> {
            checking = bytes > 0 || fullWindows > 0 || isAboveThreshold();
            if (checking) {
                jobs.schedule(CHECK_INTERVAL_NANOS, this::check);
            }
        }));
    }
}
