package io.sluicemq.broker.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.bridge.InboundStream;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.admission.credit.CreditReservation;

/** Stores the retained messages of another shard. A repeated one replaces itself, so the link needs no numbers. */
@LoopOwned
record RetainedReceiver(BridgeSession session) implements InboundStream {

    @Override
    public boolean mayReject() {
        return true;
    }

    @Override
    public void publish(Message message, long number, Completion completion, Producer producer) {
        CreditReservation.spendUnreserved(producer);
        completion.addPending();
        Completion stored = Completion.of(session.loop(), error -> {
            // The queue has counted a topic over the limit as dropped. Sending it again would block all later ones.
            completion.finish(session.loop(), error instanceof BrokerError.LimitReached ? null : error);
        });
        session.retained().put(message, stored);
        stored.seal();
    }
}
