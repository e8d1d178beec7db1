package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.FrameWriter;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.Role;

/** Batches a session's dispositions per loop iteration. Consecutive accepted deliveries share one frame. */
@LoopOwned
final class Settlements {

    private final AmqpSession session;
    private final Runnable flush = this::flush;
    private final Run received = new Run(true);
    private final Run sent = new Run(false);
    private boolean planned;

    Settlements(AmqpSession session) {
        this.session = session;
    }

    private final class Run {
        private final boolean receiver;
        private int first;
        private int last;
        private boolean settled;
        private boolean any;

        Run(boolean receiver) {
            this.receiver = receiver;
        }

        void add(int id, boolean settles) {
            if (any && id == last + 1 && settles == settled) {
                last = id;
                return;
            }
            write();
            any = true;
            first = id;
            last = id;
            settled = settles;
        }

        void write() {
            if (any && session.isOpen()) {
                FrameWriter.disposition(
                        session.connection().out(), session.channel(), receiver, first, last, settled,
                        FrameWriter.ACCEPTED);
            }
            any = false;
        }
    }

    void accepted(int id, boolean settled) {
        received.add(id, settled);
        plan();
    }

    void other(int id, boolean settled, DeliveryState state) {
        received.write();
        write(Role.RECEIVER, id, settled, state);
    }

    void sentAccepted(int id) {
        sent.add(id, true);
        plan();
    }

    void sentOther(int id, DeliveryState state) {
        sent.write();
        write(Role.SENDER, id, true, state);
    }

    private void write(Role role, int id, boolean settled, DeliveryState state) {
        if (session.isOpen()) {
            session.connection().write(
                    session.channel(),
                    new Disposition().setRole(role).setFirst(id).setSettled(settled).setState(state));
        }
    }

    private void plan() {
        if (!planned) {
            planned = true;
            session.connection().loop().atTurnEnd(flush);
            if (session.isOpen()) {
                // Requesting the buffer now schedules the socket flush after this one, in the same iteration.
                session.connection().out();
            }
        }
    }

    private void flush() {
        planned = false;
        received.write();
        sent.write();
    }
}
