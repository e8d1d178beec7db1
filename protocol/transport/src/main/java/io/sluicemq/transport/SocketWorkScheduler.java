package io.sluicemq.transport;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;

/**
 * Limits the time that one loop spends on one kind of work for many sockets, such as their handshakes. All holders share one
 * quantum for each iteration, because there can be thousands of them. Beyond it, the holders take turns.
 *
 * @param <H> identifies a holder by its equality
 */
@LoopOwned
final class SocketWorkScheduler<H> {
    private static final long MIN_QUANTUM_NANOS = TimeUnit.MILLISECONDS.toNanos(4);

    private final Loop loop;
    private final long maxQuantumNanos;
    private final SequencedMap<H, Queue<Runnable>> waiting = new LinkedHashMap<>();
    private long remainingNanos = MIN_QUANTUM_NANOS;
    private long lastStepNanos;

    SocketWorkScheduler(Loop loop, Duration maxQuantum) {
        this.maxQuantumNanos = maxQuantum.toNanos();
        this.loop = loop;
    }

    /** Runs a step now and returns true, or queues it for a later iteration. The step must not throw. */
    boolean submit(H holder, Runnable step) {
        if (remainingNanos > 0 && waiting.isEmpty()) {
            run(step);
            return true;
        }
        waiting.computeIfAbsent(holder, _ -> new ArrayDeque<>(2)).add(step);
        return false;
    }

    private void run(Runnable step) {
        long start = loop.nanoTime();
        step.run();
        lastStepNanos = loop.nanoTime();
        remainingNanos -= lastStepNanos - start;
        if (remainingNanos <= 0) {
            loop.atIterationEnd(() -> loop.execute(this::renew));
        }
    }

    /** The quantum matches the time of the other work, so that the steps get half of a busy loop. */
    private void renew() {
        remainingNanos = Math.clamp(loop.nanoTime() - lastStepNanos, MIN_QUANTUM_NANOS, maxQuantumNanos);
        while (remainingNanos > 0 && !waiting.isEmpty()) {
            var holder = waiting.pollFirstEntry();
            Runnable step = holder.getValue().remove();
            if (!holder.getValue().isEmpty()) {
                waiting.putLast(holder.getKey(), holder.getValue());
            }
            run(step);
        }
        remainingNanos = Math.min(remainingNanos, MIN_QUANTUM_NANOS);
    }
}
