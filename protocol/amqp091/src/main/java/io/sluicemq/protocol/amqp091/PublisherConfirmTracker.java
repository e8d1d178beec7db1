package io.sluicemq.protocol.amqp091;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.consumer.UnackedDeliveries;
import java.lang.ref.WeakReference;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Tracks one channel's publisher confirms (RabbitMQ extension, class confirm). After confirm.select, publishes are
 * numbered from 1 and each receives exactly one basic.ack or basic.nack.
 *
 * <p>Confirms are written at the end of the loop iteration. The resolved prefix is sent as one {@code multiple} frame
 * per run of equal outcomes. The rest are sent singly, so a slow queue delays only its own confirms.
 *
 * <p>The memory is proportional to the unconfirmed publishes, however many others overtake a blocked one.
 */
@LoopOwned
final class PublisherConfirmTracker {

    interface Output {
        void confirm(long sequence, boolean multiple, boolean accepted);
    }

    private final Output output;
    private final UnackedDeliveries<Boolean, @Nullable Void> pending = new UnackedDeliveries<>();
    private final long[] initial = new long[16];
    private long next = 1;
    /** The outcomes since the last flush: twice the sequence number, plus 1 if the publish was accepted. */
    private long[] resolved = initial;
    /** The array of the largest recent batch. The reference is weak because no ledger counts it. */
    private @Nullable WeakReference<long[]> spare;
    private int resolvedCount;

    PublisherConfirmTracker(Output output) {
        this.output = output;
    }

    /** Registers a publish and returns its sequence number. */
    long nextSequence() {
        pending.add(next, true, null);
        return next++;
    }

    /** Returns the number of publishes whose confirms have not been written. */
    long pendingCount() {
        return (long) pending.size() + resolvedCount;
    }

    int capacity() {
        return pending.capacity();
    }

    /** Records the outcome of a publish; returns true if it is the first since the last {@link #flush}. */
    boolean resolve(long sequence, boolean accepted) {
        Boolean removed = pending.remove(sequence);
        assert removed != null : "confirmed twice";
        if (resolvedCount == resolved.length) {
            growResolved();
        }
        resolved[resolvedCount++] = sequence << 1 | (accepted ? 1 : 0);
        return resolvedCount == 1;
    }

    private void growResolved() {
        long[] larger = spare == null ? null : spare.get();
        if (larger == null || larger.length <= resolvedCount) {
            larger = new long[resolvedCount * 2];
            spare = new WeakReference<>(larger);
        }
        System.arraycopy(resolved, 0, larger, 0, resolvedCount);
        resolved = larger;
    }

    /** Writes all resolved confirms. */
    void flush() {
        Arrays.sort(resolved, 0, resolvedCount);
        long oldestPending = pending.oldestId();
        boolean multiple = false;
        for (int i = 0; i < resolvedCount; i++) {
            long outcome = resolved[i] & 1;
            boolean coveredByNext = i + 1 < resolvedCount && (resolved[i + 1] >> 1) < oldestPending
                    && (resolved[i + 1] & 1) == outcome;
            if (!coveredByNext) {
                output.confirm(resolved[i] >> 1, multiple, outcome == 1);
            }
            multiple = coveredByNext;
        }
        resolvedCount = 0;
        resolved = initial;
    }
}
