package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Client;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.AmqpFault;
import io.sluicemq.protocol.amqp10.message.MessageAssembly;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/**
 * The memory reservation for one large incoming message, held until the message is complete or its link ends.
 *
 * <p>While the request waits, the session window is not replenished, and reading pauses if too much arrives anyway.
 * Once granted, the message must arrive within a timeout, because other messages may be waiting for the memory.
 */
@LoopOwned
final class MemoryTurn {

    /** The timeout is this value plus the transfer time at the minimum rate. */
    private static final long LEAST_TIME_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final int SLOWEST_BYTES_A_SECOND = 256 * 1024;

    private enum State {
        WAITING,
        GRANTED,
        ENDED
    }

    private final LargeMessages all;
    private final ConnectionSession connection;
    private final ProducerLink link;
    private final MessageAssembly assembly;
    private final long bytes;
    private State state = State.WAITING;
    private Client.Reservation reservation;
    private Loop.Timer lateTimer;
    private boolean holdsReading;

    MemoryTurn(LargeMessages all, ProducerLink link, MessageAssembly assembly, long bytes) {
        this.all = all;
        this.connection = all.connection();
        this.link = link;
        this.assembly = assembly;
        this.bytes = bytes;
    }

    void ask() {
        link.session().holdWindow();
        reservation = connection.client().reserve(bytes, this::grant);
        holdReadingIfFull();
    }

    boolean holdsReading() {
        return holdsReading;
    }

    private void grant() {
        state = State.GRANTED;
        connection.holdsPartial(-assembly.heldBytes());
        lateTimer = connection.loop().schedule(
                LEAST_TIME_NANOS + TimeUnit.SECONDS.toNanos(bytes / SLOWEST_BYTES_A_SECOND), this::arrivesTooSlowly);
        all.granted(this);
        goOn();
    }

    void grown(int differenceBytes) {
        if (state == State.WAITING) {
            connection.holdsPartial(differenceBytes);
            holdReadingIfFull();
        }
    }

    private void holdReadingIfFull() {
        if (state != State.WAITING || holdsReading || connection.partialBytes() <= LargeMessages.MOST_WAITING_BYTES) {
            return;
        }
        if (all.mayHoldReading()) {
            holdsReading = true;
            connection.holdReading();
        } else {
            giveUp();
        }
    }

    /** Detaches the link, because waiting would block the message that holds the memory. */
    void giveUp() {
        link.detach(AmqpFault.link(
                AmqpError.RESOURCE_LIMIT_EXCEEDED,
                "not enough memory to receive large messages on several links of one connection at once"));
    }

    private void goOn() {
        link.session().releaseWindow();
        if (holdsReading) {
            holdsReading = false;
            connection.readAgain();
        }
    }

    private void arrivesTooSlowly() {
        if (connection.readingPaused()) {
            lateTimer = connection.loop().schedule(LEAST_TIME_NANOS, this::arrivesTooSlowly);
            return;
        }
        link.detach(AmqpFault.link(
                AmqpError.RESOURCE_LIMIT_EXCEEDED,
                "timeout receiving a large message: received " + assembly.length() + " of " + bytes + " bytes"));
    }

    void end() {
        State before = state;
        state = State.ENDED;
        all.ended(this);
        reservation.release();
        if (before == State.WAITING) {
            connection.holdsPartial(-assembly.heldBytes());
            goOn();
        } else {
            lateTimer.cancel();
        }
    }
}
