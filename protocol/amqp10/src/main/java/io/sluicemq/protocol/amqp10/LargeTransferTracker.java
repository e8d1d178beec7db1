package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.message.TransferAssembler;
import io.sluicemq.protocol.common.producer.LargeMessageReservation;
import java.util.ArrayList;
import java.util.List;

/**
 * Tracks a connection's incoming messages that must reserve memory because of their individual or combined size.
 *
 * <p>Invariant: incomplete messages without a reservation use at most {@link #MAX_WAITING_BYTES} plus one frame.
 */
@LoopOwned
final class LargeTransferTracker {

    /** Above this total, every incomplete message needs a reservation, and reading pauses while one waits. */
    static final int MAX_WAITING_BYTES = 4 << 20;

    private final Amqp10Connection connection;
    private final List<LargeTransferReservation> waiting = new ArrayList<>(0);
    private int granted;

    LargeTransferTracker(Amqp10Connection connection) {
        this.connection = connection;
    }

    /** Returns whether a message needs a reservation. {@code announcedBytes} is 0 if its size is unknown. */
    boolean isLarge(long arrivedBytes, long announcedBytes) {
        return Math.max(arrivedBytes, announcedBytes) > LargeMessageReservation.THRESHOLD_BYTES
                || connection.partialBytes() > MAX_WAITING_BYTES;
    }

    /** Creates a reservation. The caller must then call {@link LargeTransferReservation#request}. */
    LargeTransferReservation newReservation(ProducerLink link, TransferAssembler assembly) {
        long max = connection.options().maxMessageBytes();
        long announced = assembly.announcedBytes();
        long bytes = announced > 0 ? Math.min(max, Math.max(announced, assembly.length())) : max;
        LargeTransferReservation reservation = new LargeTransferReservation(this, link, assembly, bytes);
        waiting.add(reservation);
        return reservation;
    }

    void onGranted(LargeTransferReservation reservation) {
        waiting.remove(reservation);
        granted++;
        for (LargeTransferReservation other : List.copyOf(waiting)) {
            if (other.pausedReading()) {
                // Avoid deadlock: the granted message cannot finish arriving while reading is paused.
                other.abort();
            }
        }
    }

    void onEnded(LargeTransferReservation reservation) {
        if (!waiting.remove(reservation)) {
            granted--;
        }
    }

    /** The fair share applies only to a single message, for which exceeding it pauses reading and detaches no link. */
    long maxWaitingBytes() {
        return granted == 0 && waiting.size() == 1
                ? Math.min(MAX_WAITING_BYTES, connection.session().producers().fairShareBytes())
                : MAX_WAITING_BYTES;
    }

    /** Pausing is safe only if no message on this connection holds a reservation. */
    boolean mayPauseReading() {
        return granted == 0;
    }
}
