package io.sluicemq.transport;

import io.sluicemq.base.Jobs;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the output that the connections of one loop collect within an iteration. A message for thousands of subscribers
 * would otherwise be copied for all of them before the first copy is sent. Many flushes also take turns, because of
 * their system calls and encryption.
 */
@LoopOwned
final class UnflushedOutput {

    /** So few flushes are not worth measuring. */
    private static final int MAX_UNMETERED_FLUSHES = 32;

    /** Even a few sockets can exceed this, because TLS is 50 times slower until the JIT has compiled it. */
    private static final long MAX_ENCRYPTION_NANOS = TimeUnit.MILLISECONDS.toNanos(8);

    /** Less time may remain from earlier iterations, which saves them a hook. */
    private static final long MIN_RESET_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private static final int MAX_SMALL_FLUSH_BYTES = 4096;

    /** The output that all connections together may write in an iteration, outside their turns. */
    static final int MAX_ITERATION_BYTES = 2 << 20;

    /** Less output may remain from earlier iterations, which saves them a hook. */
    private static final int MIN_RESET_BYTES = MAX_ITERATION_BYTES / 8;

    /** How far below its limit the collected output is reduced, so that not every write repeats that. */
    private static final int RELIEF_BYTES = 256 << 10;

    /** The encryption time after which that reduction ends at the limit, because any writer may have to wait for it. */
    private static final long RELIEF_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final Loop loop;
    private final long maxBytes;
    /** The connections whose flush is scheduled, oldest first. */
    private final ArrayDeque<SocketOutput> pending = new ArrayDeque<>();

    /** The connection that is writing. Its buffers are counted when another one starts. */
    private @Nullable SocketOutput current;
    private long bytes;
    private boolean sending;
    private long encryptionNanos;
    private long writtenBytes;

    UnflushedOutput(Loop loop, long maxBytes) {
        this.loop = loop;
        this.maxBytes = maxBytes;
    }

    void onFlushScheduled(SocketOutput connection) {
        pending.addLast(connection);
    }

    void chargeEncryption(long nanos) {
        if (encryptionNanos < MIN_RESET_NANOS && encryptionNanos + nanos >= MIN_RESET_NANOS) {
            loop.atIterationEnd(() -> encryptionNanos = 0);
        }
        encryptionNanos += nanos;
    }

    /** Returns whether the rest of this iteration may encrypt output only in {@linkplain #flushInTurn turns}. */
    boolean limitsEncryption() {
        return encryptionNanos > MAX_ENCRYPTION_NANOS;
    }

    void chargeOutput(long outputBytes) {
        if (writtenBytes < MIN_RESET_BYTES && writtenBytes + outputBytes >= MIN_RESET_BYTES) {
            loop.atIterationEnd(() -> writtenBytes = 0);
        }
        writtenBytes += outputBytes;
    }

    /** Returns whether the rest of this iteration may write deliveries only in {@linkplain #flushInTurn turns}. */
    boolean limitsOutput(boolean encrypts) {
        return writtenBytes > MAX_ITERATION_BYTES || (encrypts && limitsEncryption());
    }

    /**
     * Runs a scheduled flush now, or in a later iteration.
     *
     * @param outputBytes the connection's output since the start of its previous flush
     */
    void flushInTurn(Holder user, long outputBytes, boolean encrypts, Runnable flush) {
        if (pending.size() <= MAX_UNMETERED_FLUSHES && !limitsOutput(encrypts)) {
            flush.run();
            return;
        }
        // Small flushes take their own turns, so that a response does not wait for hundreds of its user's subscribers.
        boolean small = outputBytes <= MAX_SMALL_FLUSH_BYTES;
        Jobs jobs = loop.jobs(user.connection(small ? "small flushes" : "flushes"));
        // Encrypting one chunk can take all the time for direct work, which responses need.
        if ((small || !encrypts) && jobs.hasTime()) {
            flush.run();
        } else {
            jobs.execute(flush);
        }
    }

    void beforeWrite(SocketOutput connection) {
        SocketOutput previous = current;
        if (previous == connection || sending) {
            return;
        }
        current = connection;
        if (previous != null) {
            bytes += previous.recountUnflushed();
            if (bytes > maxBytes) {
                sendOldestExcept(previous, connection);
            }
        }
    }

    /** The two latest writers may be on the call stack, and still use their buffers. */
    private void sendOldestExcept(SocketOutput previous, SocketOutput next) {
        sending = true;
        long reliefEndNanos = encryptionNanos + RELIEF_NANOS;
        try {
            for (SocketOutput each : List.copyOf(pending)) {
                if (bytes <= maxBytes - (encryptionNanos < reliefEndNanos ? RELIEF_BYTES : 0)) {
                    break;
                } else if (each != previous && each != next) {
                    each.sendUnflushed();
                    bytes += each.recountUnflushed();
                }
            }
        } finally {
            sending = false;
        }
    }

    void onFlushed(SocketOutput connection) {
        pending.removeFirstOccurrence(connection);
        bytes += connection.recountUnflushed();
        if (current == connection) {
            current = null;
        }
    }
}
