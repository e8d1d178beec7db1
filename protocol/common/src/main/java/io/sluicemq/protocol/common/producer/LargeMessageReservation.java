package io.sluicemq.protocol.common.producer;

import io.sluicemq.api.producer.ProducerOperations;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The memory for one large incoming message. Once it is granted, the message must arrive within a timeout, because
 * other producers may be waiting for the memory.
 */
@LoopOwned
public final class LargeMessageReservation {

    /** Larger messages need a reservation. */
    public static final int THRESHOLD_BYTES = 1 << 20;

    /** The timeout is this value plus the transfer time at the minimum rate. */
    private static final long BASE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final int MIN_BYTES_PER_SECOND = 256 * 1024;

    private final ProtocolConnection connection;
    private final Runnable onTimeout;
    private ProducerOperations.@Nullable Reservation reservation;
    private Loop.@Nullable Timer timer;
    private boolean released;

    public LargeMessageReservation(ProtocolConnection connection, Runnable onTimeout) {
        this.connection = connection;
        this.onTimeout = onTimeout;
    }

    /** Requests the memory, once. {@code onGranted} may run before this method returns. */
    public void request(long bytes, Runnable onGranted) {
        reservation = connection.session().producers().reserve(bytes, () -> {
            schedule(BASE_TIMEOUT_NANOS + TimeUnit.SECONDS.toNanos(bytes / MIN_BYTES_PER_SECOND));
            onGranted.run();
        });
        if (released) {
            release();
        }
    }

    public boolean isWaiting() {
        return timer == null && !released;
    }

    private void schedule(long delayNanos) {
        timer = connection.loop().schedule(delayNanos, () -> {
            if (connection.readingPaused()) {
                schedule(BASE_TIMEOUT_NANOS);
            } else {
                onTimeout.run();
            }
        });
    }

    /** Releases the memory or cancels the request. May be called repeatedly. */
    public void release() {
        released = true;
        if (timer != null) {
            timer.cancel();
        }
        ProducerOperations.Reservation held = reservation;
        reservation = null;
        if (held != null) {
            held.release();
        }
    }
}
