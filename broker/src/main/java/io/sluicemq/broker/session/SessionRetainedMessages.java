package io.sluicemq.broker.session;

import static io.sluicemq.api.topology.AddressOperations.TOPIC_EXCHANGE;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.RetainedMessages;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.settings.SessionQueues;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Authorizes a session's requests for retained messages, and sends them to their queue. */
record SessionRetainedMessages(ServerSession session, Authorizer authorizer) implements RetainedMessages {
    private @Nullable QueueProxy queue() {
        return session.host().table().queue(SessionQueues.RETAINED.name());
    }

    @Override
    public boolean exists() {
        return queue() != null;
    }

    @Override
    public void create(Callback<@Nullable Void> callback) {
        session.topology().declareAuthorized(SessionQueues.RETAINED, Ownership.INTERNAL, null,
                Callback.of(_ -> callback.onSuccess(null), callback::onFailure));
    }

    @Override
    public void put(Message message, Completion completion) {
        BrokerError refusal = authorizer.publishTo(TOPIC_EXCHANGE, message.routingKey());
        if (refusal == null && queue() instanceof QueueProxy queue) {
            Message copy = message.withBodyOf(message);
            copy.makeDurable();
            session.producers().publishTo(queue, copy, completion);
        } else {
            completion.addPending();
            completion.fail(
                    session.loop(), refusal != null ? refusal : session.host().noQueue(SessionQueues.RETAINED.name()));
        }
    }

    @Override
    public void find(String bindingKey, String from, Consumer<Batch> callback) {
        if (!(queue() instanceof QueueProxy queue) || !authorizer.mayReadTopics(bindingKey)) {
            callback.accept(new Batch(List.of(), null));
            return;
        }
        Loop here = session.loop();
        Loop there = queue.home().loop;
        Runnable find = () -> queue.queue().findRetained(
                bindingKey, from, batch -> there.send(here, () -> callback.accept(batch)));
        // A message that another loop routed before the subscription existed may still be on its way.
        here.send(there, from.isEmpty() ? () -> queue.home().afterAllLoops(find) : find);
    }
}
