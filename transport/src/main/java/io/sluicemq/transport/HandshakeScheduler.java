package io.sluicemq.transport;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;

/**
 * Limits the time that one loop spends on connections before their login. All source addresses share one quantum for each
 * iteration, because there can be thousands of them. Beyond it, the addresses take turns.
 */
@LoopOwned
final class HandshakeScheduler {
    private static final long MIN_QUANTUM_NANOS = TimeUnit.MILLISECONDS.toNanos(4);
    private static final long MAX_QUANTUM_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final Loop loop;
    private final SequencedMap<String, Queue<Runnable>> waiting = new LinkedHashMap<>();
    private long remainingNanos = MIN_QUANTUM_NANOS;
    private long lastStepNanos;

    HandshakeScheduler(Loop loop) {
        this.loop = loop;
    }

    /** Runs a step now and returns true, or queues it for a later iteration. */
    boolean submit(String source, Runnable step) {
        if (remainingNanos > 0 && waiting.isEmpty()) {
            run(step);
            return true;
        }
        waiting.computeIfAbsent(source, _ -> new ArrayDeque<>(2)).add(step);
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

    /** The quantum matches the time of the other work, so that logins get half of a busy loop. */
    private void renew() {
        remainingNanos = Math.clamp(loop.nanoTime() - lastStepNanos, MIN_QUANTUM_NANOS, MAX_QUANTUM_NANOS);
        while (remainingNanos > 0 && !waiting.isEmpty()) {
            var source = waiting.pollFirstEntry();
            Runnable step = source.getValue().remove();
            if (!source.getValue().isEmpty()) {
                waiting.putLast(source.getKey(), source.getValue());
            }
            run(step);
        }
        remainingNanos = Math.min(remainingNanos, MIN_QUANTUM_NANOS);
    }
}
