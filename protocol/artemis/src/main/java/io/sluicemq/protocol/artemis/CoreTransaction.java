package io.sluicemq.protocol.artemis;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.XaId;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.TransactionalPublisher;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A session's uncommitted sends and acknowledgements. The clients also implement CLIENT_ACKNOWLEDGE as a commit. */
@LoopOwned
final class CoreTransaction implements TransactionalPublisher {
    private final CoreSession session;

    private BrokerSession.@Nullable Transaction work;
    private List<Delivery> acks = new ArrayList<>(0);

    /** The reason for which the next commit must fail. */
    private @Nullable CoreError failure;

    CoreTransaction(CoreSession session) {
        this.session = session;
    }

    boolean includesSends() {
        return session.options.xa() ? session.xa.current() != null : !session.options.autoCommitSends();
    }

    boolean includesAcks() {
        return session.options.xa() ? session.xa.current() != null : !session.options.autoCommitAcks();
    }

    int ackCount() {
        return acks.size();
    }

    private BrokerSession.Transaction work() {
        if (work == null) {
            work = session.connection.session().beginTransaction(this::abort);
        }
        return work;
    }

    @Override
    public PublishResult publish(Message message) {
        return session.xa.current() instanceof XaId xid
                ? session.xa.branches().publish(xid, message)
                : work().publish(message);
    }

    void acknowledge(Delivery delivery) {
        if (session.xa.current() instanceof XaId xid) {
            session.xa.branches().acknowledge(xid, List.of(delivery), _ -> false);
            return;
        }
        acks.add(delivery);
        work().expectSettlement(delivery);
        if (includesSends()) {
            work().markActive();
        }
    }

    void setRollbackOnly(CoreError reason) {
        if (session.xa.current() instanceof XaId xid) {
            session.xa.branches().fail(xid, reason.text());
        } else if (failure == null) {
            failure = reason;
        }
    }

    /** Rolls back now, and reports that at the next commit. */
    void abort(String reason) {
        rollback();
        setRollbackOnly(new CoreError(CoreError.ROLLED_BACK, reason));
    }

    void commit(long call) {
        if (failure instanceof CoreError reason) {
            rollback();
            session.fail(call, reason);
            return;
        }
        BrokerSession.Transaction committed = work();
        List<Delivery> settled = takeAcks();
        work = null;
        committed.settle(settled, Outcome.ACCEPTED);
        Runnable respond = session.begin(call);
        committed.commit(Callback.then(respond, error -> {
            settled.forEach(delivery -> delivery.settle(Outcome.REQUEUED));
            session.fail(call, CoreError.of(error));
            session.commands.endRequest();
        }));
    }

    void rollback() {
        failure = null;
        if (work != null) {
            work.rollback();
            work = null;
        }
        takeAcks().forEach(delivery -> delivery.settle(Outcome.REQUEUED));
    }

    private List<Delivery> takeAcks() {
        List<Delivery> taken = acks;
        acks = new ArrayList<>(0);
        return taken;
    }
}
