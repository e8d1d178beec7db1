package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.entry.PromisedMessage;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import io.sluicemq.broker.session.ServerSession;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Capacity for one message under the length limits of its queues, obtained before the message is journaled. */
@LoopOwned
final class LengthReservation {
    private final Loop loop;
    private final Message message;
    private final List<CommittedMessage> messages;
    private final List<Queue> promised = new ArrayList<>(1);

    LengthReservation(Loop loop, Message message) {
        this.loop = loop;
        this.message = message;
        this.messages = List.of(new PromisedMessage(message));
    }

    /** Reserves capacity in all queues of the message that have such a limit, or in none. */
    void request(ServerSession session, Callback<@Nullable Void> callback) {
        Completion all = Completion.of(loop, error -> {
            if (error == null) {
                callback.onSuccess(null);
            } else {
                release();
                session.context().counters().increment(Counter.REFUSED_BY_POLICY);
                callback.onFailure(error);
            }
        });
        RoutingResult route = session.producers().routeFor(message);
        MessageProperties properties = new MessageProperties(message);
        Runnable requestAll = () -> {
            route.forMessage(properties, session.clientId()).queues().stream()
                    .filter(queue -> queue.options().rejectsOverflow())
                    .forEach(queue -> request(queue, all));
            all.seal();
        };
        if (route.filterCost(properties) > SlicedEvaluation.MAX_IMMEDIATE_COST) {
            new SlicedEvaluation(properties, route.selectors()).start(session.loop().jobs(session.holder()),
                    requestAll);
        } else {
            requestAll.run();
        }
    }

    private void request(Queue queue, Completion completion) {
        completion.addPending();
        loop.send(queue.loop(), () -> {
            BrokerError error = queue.isRemoved() ? null : queue.promise(messages);
            if (error != null) {
                queue.account().recordRejected();
            }
            queue.loop().send(loop, () -> {
                if (error == null) {
                    promised.add(queue);
                    completion.succeed(loop);
                } else {
                    completion.fail(loop, error);
                }
            });
        });
    }

    /** May be called repeatedly. An enqueue that follows in the same task takes the place of the reservation. */
    void release() {
        promised.forEach(queue -> loop.send(queue.loop(), () -> queue.withdraw(messages)));
        promised.clear();
    }
}
