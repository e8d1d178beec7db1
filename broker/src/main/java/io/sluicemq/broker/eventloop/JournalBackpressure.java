package io.sluicemq.broker.eventloop;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.memory.ResourceAlarmMonitor;
import io.sluicemq.broker.queue.Queue;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tracks one loop's publishes that are parked, in order, until the journal has capacity. Owned by that loop.
 */
@LoopOwned
public final class JournalBackpressure {

    private record ParkedWrite(Runnable write, List<Queue> targets) {}

    private final ResourceAlarmMonitor alarms;
    private final ArrayDeque<ParkedWrite> parked = new ArrayDeque<>();

    /** The number of parked writes for each queue. */
    private final Map<Queue, Integer> parkedFor = new HashMap<>();

    private final List<Runnable> capacityListeners = new ArrayList<>();
    private final List<Runnable> afterParked = new ArrayList<>();
    private boolean stillFull;

    JournalBackpressure(ResourceAlarmMonitor alarms) {
        this.alarms = alarms;
    }

    /** The listener runs, ahead of parked writes, whenever the journal may have capacity again. */
    public void addCapacityListener(Runnable listener) {
        capacityListeners.add(listener);
    }

    public void removeCapacityListener(Runnable listener) {
        capacityListeners.remove(listener);
    }

    public boolean isParking() {
        return !parked.isEmpty();
    }

    boolean isParkingFor(Queue queue) {
        return parkedFor.containsKey(queue);
    }

    /** Whether the disk is merely slow. If it is full or has failed, the alarm blocks producers instead. */
    boolean isBehind() {
        return isParking() && !alarms.hasDiskAlarm();
    }

    /** Runs {@code write} when the journal may have capacity; it must call {@link #stillFull} if there is none. */
    public void park(Runnable write, List<Queue> targets) {
        parked.addLast(new ParkedWrite(write, targets));
        for (Queue target : targets) {
            parkedFor.merge(target, 1, Integer::sum);
        }
    }

    /** Keeps the write that is being retried at the head of the line. */
    public void stillFull() {
        stillFull = true;
    }

    void retry() {
        capacityListeners.forEach(Runnable::run);
        stillFull = false;
        while (!parked.isEmpty() && !stillFull) {
            ParkedWrite next = parked.pollFirst();
            next.write.run();
            if (stillFull) {
                parked.addFirst(next);
            } else {
                onUnparked(next);
            }
        }
        if (parked.isEmpty()) {
            runAndClear(afterParked);
        }
    }

    /** Removes a parked write. {@link LoopContext#onJournalCapacity} must follow, for the writes behind it. */
    public void cancel(Runnable write) {
        parked.stream().filter(each -> each.write == write).forEach(this::onUnparked);
        parked.removeIf(each -> each.write == write);
    }

    private void onUnparked(ParkedWrite write) {
        for (Queue target : write.targets) {
            parkedFor.computeIfPresent(target, (queue, count) -> count == 1 ? null : count - 1);
        }
    }

    /** Runs {@code task} once no write is parked, or immediately if a disk alarm could keep them parked forever. */
    public void afterParked(Runnable task) {
        if (!isBehind()) {
            task.run();
        } else {
            afterParked.add(task);
        }
    }

    private static void runAndClear(List<Runnable> tasks) {
        List<Runnable> copy = List.copyOf(tasks);
        tasks.clear();
        copy.forEach(Runnable::run);
    }
}
