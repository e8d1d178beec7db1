package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameWriter;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.Role;

/** Batches a session's dispositions per loop iteration. Consecutive accepted deliveries share one frame. */
@LoopOwned
final class DispositionBatcher {

    private final Amqp10Session session;
    private final Runnable flush = this::flush;
    private final IdRange received = new IdRange(true);
    private final IdRange sent = new IdRange(false);
    private boolean flushScheduled;

    DispositionBatcher(Amqp10Session session) {
        this.session = session;
    }

    private final class IdRange {
        private final boolean receiver;
        private int first;
        private int last;
        private boolean settled;
        private boolean pending;

        IdRange(boolean receiver) {
            this.receiver = receiver;
        }

        void add(int id, boolean settles) {
            if (pending && id == last + 1 && settles == settled) {
                last = id;
                return;
            }
            write();
            pending = true;
            first = id;
            last = id;
            settled = settles;
        }

        void write() {
            if (pending && session.isOpen()) {
                Amqp10FrameWriter.accept(session.connection().out(), session.channel(), receiver, first, last, settled);
            }
            pending = false;
        }
    }

    void acceptIncoming(int id, boolean settled) {
        received.add(id, settled);
        scheduleFlush();
    }

    void disposeIncoming(int id, boolean settled, DeliveryState state) {
        received.write();
        write(Role.RECEIVER, id, settled, state);
    }

    void acceptOutgoing(int id) {
        sent.add(id, true);
        scheduleFlush();
    }

    void disposeOutgoing(int id, DeliveryState state) {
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

    private void scheduleFlush() {
        if (!flushScheduled) {
            flushScheduled = true;
            session.connection().loop().atIterationEnd(flush);
            if (session.isOpen()) {
                // Requesting the buffer now schedules the socket flush after this one, in the same iteration.
                session.connection().out();
            }
        }
    }

    void flush() {
        flushScheduled = false;
        received.write();
        sent.write();
    }
}
