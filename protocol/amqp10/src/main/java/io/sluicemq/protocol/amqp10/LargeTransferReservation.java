package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerSession;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.message.TransferAssembler;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/**
 * The memory reservation for one large incoming message, held until the message is complete or its link ends.
 *
 * <p>While the request waits, the session window is not replenished, and reading pauses if too much arrives anyway.
 * Once granted, the message must arrive within a timeout, because other messages may be waiting for the memory.
 */
@LoopOwned
final class LargeTransferReservation {

    /** The timeout is this value plus the transfer time at the minimum rate. */
    private static final long BASE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final int MIN_BYTES_PER_SECOND = 256 * 1024;

    private enum State {
        WAITING,
        GRANTED,
        ENDED
    }

    private final LargeTransferTracker tracker;
    private final Amqp10Connection connection;
    private final ProducerLink link;
    private final TransferAssembler assembly;
    private final long bytes;
    private State state = State.WAITING;
    private BrokerSession.Reservation reservation;
    private Loop.Timer timeout;
    private boolean pausedReading;

    LargeTransferReservation(LargeTransferTracker tracker, ProducerLink link, TransferAssembler assembly, long bytes) {
        this.tracker = tracker;
        this.connection = tracker.connection();
        this.link = link;
        this.assembly = assembly;
        this.bytes = bytes;
    }

    void request() {
        link.session().pauseWindow();
        reservation = connection.client().reserve(bytes, this::grant);
        pauseReadingIfFull();
    }

    boolean pausedReading() {
        return pausedReading;
    }

    private void grant() {
        state = State.GRANTED;
        connection.addPartialBytes(-assembly.allocatedBytes());
        timeout = connection.loop().schedule(
                BASE_TIMEOUT_NANOS + TimeUnit.SECONDS.toNanos(bytes / MIN_BYTES_PER_SECOND), this::onTimeout);
        tracker.onGranted(this);
        connection.alarmThrottle().resume();
        resume();
    }

    void onGrown(int deltaBytes) {
        if (state == State.WAITING) {
            connection.addPartialBytes(deltaBytes);
            pauseReadingIfFull();
        }
    }

    private void pauseReadingIfFull() {
        if (state != State.WAITING || pausedReading || connection.partialBytes() <= tracker.maxWaitingBytes()) {
            return;
        }
        if (tracker.mayPauseReading()) {
            pausedReading = true;
            connection.pauseReading();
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
            connection.resumeReading();
        }
    }

    private void onTimeout() {
        if (connection.readingPaused()) {
            timeout = connection.loop().schedule(BASE_TIMEOUT_NANOS, this::onTimeout);
            return;
        }
        link.detach(Amqp10Exception.link(
                AmqpError.RESOURCE_LIMIT_EXCEEDED,
                "timeout receiving a large message: received " + assembly.length() + " of " + bytes + " bytes"));
    }

    void release() {
        State before = state;
        state = State.ENDED;
        tracker.onEnded(this);
        reservation.release();
        if (before == State.WAITING) {
            connection.addPartialBytes(-assembly.allocatedBytes());
            resume();
        } else {
            timeout.cancel();
        }
    }
}
