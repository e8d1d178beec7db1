package io.sluicemq.broker.queue.entry;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.function.Consumer;

/**
 * One consumer's deliveries that wait for replication. The record of a delivery follows those of its message and
 * transaction, so once it is committed, any later leader has the message and marks it as redelivered.
 *
 * <p>Owned by the queue's loop. The consumer's window bounds the held bytes.
 */
@LoopOwned
final class HeldDeliveries {
    /** One iteration's journaled deliveries, and the tasks that must follow them. */
    private static final class Batch {
        final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
        long sinceNanos;
        long bytes;
        boolean committed;
    }

    private final Loop loop;
    private final Consumer<Runnable> whenDurable;
    private final ArrayDeque<Batch> batches = new ArrayDeque<>(2);
    private long bytes;
    private boolean collecting;
    private boolean releasing;

    HeldDeliveries(Loop loop, Consumer<Runnable> whenDurable) {
        this.loop = loop;
        this.whenDurable = whenDurable;
    }

    /** Runs the task after the earlier ones, once this iteration's journal records are committed. */
    void afterCommit(int deliveryBytes, Runnable task) {
        if (!collecting) {
            collecting = true;
            Batch batch = new Batch();
            batch.sinceNanos = loop.nanoTime();
            batches.add(batch);
            loop.atIterationEnd(() -> {
                collecting = false;
                whenDurable.accept(() -> release(batch));
            });
        }
        batches.getLast().bytes += deliveryBytes;
        bytes += deliveryBytes;
        afterEarlier(task);
    }

    /** Returns the size of the deliveries whose records are not committed yet. */
    long bytes() {
        return bytes;
    }

    void afterEarlier(Runnable task) {
        if (batches.isEmpty()) {
            task.run();
        } else {
            batches.getLast().tasks.add(task);
        }
    }

    /** How long the oldest delivery has been held. */
    long waitNanos() {
        return batches.isEmpty() ? 0 : loop.nanoTime() - batches.peek().sinceNanos;
    }

    private void release(Batch batch) {
        batch.committed = true;
        bytes -= batch.bytes;
        if (releasing) {
            return;
        }
        releasing = true;
        try {
            while (!batches.isEmpty() && batches.peek().committed) {
                Runnable task = batches.peek().tasks.poll();
                if (task == null) {
                    batches.remove();
                } else {
                    task.run();
                }
            }
        } finally {
            releasing = false;
        }
    }
}
