package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.session.WaitReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.message.TransferAssembler;
import io.sluicemq.protocol.common.producer.LargeMessageReservation;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/**
 * The memory reservation for one large incoming message, held until the message is complete or its link ends.
 *
 * <p>While the request waits, the session window is not replenished, and reading pauses if too much arrives anyway.
 */
@LoopOwned
final class LargeTransferReservation {

    private final LargeTransferTracker tracker;
    private final Amqp10Connection connection;
    private final ProducerLink link;
    private final TransferAssembler assembly;
    private final long bytes;
    private final LargeMessageReservation reservation;
    private boolean pausedReading;

    LargeTransferReservation(LargeTransferTracker tracker, ProducerLink link, TransferAssembler assembly, long bytes) {
        this.tracker = tracker;
        this.connection = link.connection();
        this.link = link;
        this.assembly = assembly;
        this.bytes = bytes;
        this.reservation = new LargeMessageReservation(connection, this::onTimeout);
    }

    void request() {
        link.session().pauseWindow();
        reservation.request(bytes, this::grant);
        pauseReadingIfFull();
    }

    boolean pausedReading() {
        return pausedReading;
    }

    private void grant() {
        connection.addPartialBytes(-assembly.allocatedBytes());
        tracker.onGranted(this);
        connection.pauses().remove(WaitReason.ALARM);
        resume();
    }

    void onGrown(int deltaBytes) {
        if (reservation.isWaiting()) {
            connection.addPartialBytes(deltaBytes);
            pauseReadingIfFull();
        }
    }

    private void pauseReadingIfFull() {
        if (!reservation.isWaiting() || pausedReading || connection.partialBytes() <= tracker.maxWaitingBytes()) {
            return;
        }
        if (tracker.mayPauseReading()) {
            pausedReading = true;
            connection.pauses().add(WaitReason.LARGE_MESSAGE);
        } else {
            abort();
        }
    }

    /** Detaches the link, because waiting would block the message that holds the memory. */
    void abort() {
        link.detach(Amqp10Exception.link(
                AmqpError.RESOURCE_LIMIT_EXCEEDED,
                "not enough memory to receive large messages on several links of one connection at once"));
    }

    private void resume() {
        link.session().resumeWindow();
        if (pausedReading) {
            pausedReading = false;
            connection.pauses().remove(WaitReason.LARGE_MESSAGE);
        }
    }

    private void onTimeout() {
        link.detach(Amqp10Exception.link(
                AmqpError.RESOURCE_LIMIT_EXCEEDED,
                "timeout receiving a large message: received " + assembly.length() + " of " + bytes + " bytes"));
    }

    void release() {
        boolean waiting = reservation.isWaiting();
        tracker.onEnded(this);
        reservation.release();
        if (waiting) {
            connection.addPartialBytes(-assembly.allocatedBytes());
            resume();
        }
    }
}
