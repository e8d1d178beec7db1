package io.sluicemq.protocol.amqp091;

import io.sluicemq.base.LoopOwned;
import java.util.Arrays;

/**
 * Tracks one channel's publisher confirms (RabbitMQ extension, class confirm). After confirm.select, publishes are
 * numbered from 1 and each receives exactly one basic.ack or basic.nack.
 *
 * <p>Confirms are written at the end of the loop iteration. The resolved prefix is sent as one {@code multiple} frame
 * per run of equal outcomes. The rest are sent singly, so a slow queue delays only its own confirms.
 *
 * <p>Invariant: {@code states} covers {@code oldest} to {@code next − 1}; after a flush {@code oldest} is pending.
 */
@LoopOwned
final class PublisherConfirmTracker {

    interface Output {
        void confirm(long sequence, boolean multiple, boolean accepted);
    }

    private static final byte PENDING = 0;
    private static final byte ACCEPTED = 1;
    private static final byte REJECTED = 2;
    private static final byte WRITTEN = 3;

    private final Output output;
    private byte[] states = new byte[64];
    private long oldest = 1;
    private long next = 1;
    private long[] resolved = new long[16];
    private int resolvedCount;

    PublisherConfirmTracker(Output output) {
        this.output = output;
    }

    /** Registers a publish and returns its sequence number. */
    long nextSequence() {
        if (next - oldest == states.length) {
            grow();
        }
        states[index(next)] = PENDING;
        return next++;
    }

    /** Returns the number of publishes from the oldest unconfirmed one onwards. */
    long pendingCount() {
        return next - oldest;
    }

    private void grow() {
        byte[] larger = new byte[states.length * 2];
        for (long sequence = oldest; sequence < next; sequence++) {
            larger[(int) (sequence & larger.length - 1)] = states[index(sequence)];
        }
        states = larger;
    }

    private int index(long sequence) {
        return (int) (sequence & states.length - 1);
    }

    /** Records the outcome of a publish; returns true if it is the first since the last {@link #flush}. */
    boolean resolve(long sequence, boolean accepted) {
        assert sequence >= oldest && sequence < next && states[index(sequence)] == PENDING : "confirmed twice";
        states[index(sequence)] = accepted ? ACCEPTED : REJECTED;
        if (resolvedCount == resolved.length) {
            resolved = Arrays.copyOf(resolved, resolvedCount * 2);
        }
        resolved[resolvedCount++] = sequence;
        return resolvedCount == 1;
    }

    /** Writes all resolved confirms. */
    void flush() {
        writeRuns();
        for (int i = 0; i < resolvedCount; i++) {
            long sequence = resolved[i];
            if (sequence >= oldest) {
                int index = index(sequence);
                output.confirm(sequence, false, states[index] == ACCEPTED);
                states[index] = WRITTEN;
            }
        }
        resolvedCount = 0;
        if (resolved.length > 4096) {
            resolved = new long[16];
        }
    }

    private void writeRuns() {
        byte outcome = WRITTEN;
        long last = 0;
        int count = 0;
        for (; oldest < next; oldest++) {
            byte state = states[index(oldest)];
            if (state == PENDING) {
                break;
            }
            if (state == WRITTEN) {
                continue;
            }
            if (state != outcome && count > 0) {
                output.confirm(last, count > 1, outcome == ACCEPTED);
                count = 0;
            }
            outcome = state;
            last = oldest;
            count++;
        }
        if (count > 0) {
            output.confirm(last, count > 1, outcome == ACCEPTED);
        }
    }
}
