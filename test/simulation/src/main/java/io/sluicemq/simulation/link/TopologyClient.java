package io.sluicemq.simulation.link;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.session.Permit;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.SimulatedBodies;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** A client of the {@link TopologySimulation}. Its methods only submit their requests to its loop. */
final class TopologyClient extends SimulatedSession {

    private final Producer producer;
    private int unconfirmed;
    private int requests;
    private int pendingGets;
    private boolean alarmed;

    TopologyClient(SimulatedNode node, String virtualHost) {
        super(node, node.pickLoop(), virtualHost);
        producer = new Producer(loop) {
            @Override
            public String description() {
                return "producer";
            }

            @Override
            public void onRejected(BrokerError error) {
                throw new InvariantViolationError("a publish with a confirm was rejected without it: " + error);
            }

            @Override
            protected void onParkedChanged() {
                // The simulation bounds the unconfirmed publishes.
            }

            @Override
            protected void onThrottleChanged(boolean throttled) {
                // Throttling is only a request, which this producer ignores.
            }
        };
    }

    int unconfirmed() {
        return unconfirmed;
    }

    int pendingGets() {
        return pendingGets;
    }

    /** Whether it is connected, and all its requests except publishes have been answered. */
    boolean isIdle() {
        return session != null && requests == 0;
    }

    boolean wasAlarmed() {
        return alarmed;
    }

    @Override
    public void onPermit(Permit permit) {
        alarmed |= permit.alarm() != null;
    }

    private <T> void request(Consumer<Callback<T>> request, Consumer<T> then) {
        requests++;
        loop.execute(() -> request.accept(expect(result -> {
            requests--;
            then.accept(result);
        })));
    }

    private <T> void request(Consumer<Callback<T>> request) {
        request(request, _ -> {});
    }

    void declareQueue(String name, Map<String, Object> arguments) {
        QueueSpec spec = new QueueSpec(name, true, false, false, new HashMap<>(arguments));
        this.<QueueStatus>request(
                done -> session.topology().declareQueue(spec, done));
    }

    void declareFanout(String exchange) {
        this.<Void>request(done -> session.topology()
                .declareExchange(new ExchangeSpec(exchange, "fanout", true, false, false, Map.of()), done));
    }

    void bind(String exchange, String queue) {
        this.<Void>request(
                done -> session.topology().bind(new BindingSpec(exchange, queue, false, "", Map.of()), done));
    }

    void purge(String queue, Consumer<Long> purged) {
        request(done -> session.topology().purgeQueue(queue, done), purged);
    }

    void delete(String queue) {
        this.<Long>request(done -> session.topology().deleteQueue(queue, false, false, done));
    }

    /** @param confirmed does not run if the broker rejects the message */
    void publish(String exchange, String key, long id, int bodyBytes, boolean persistent, Runnable confirmed) {
        unconfirmed++;
        loop.execute(() -> {
            Completion completion = completion(error -> {
                unconfirmed--;
                if (error == null) {
                    confirmed.run();
                }
            });
            session.producers().publish(new Message(SimulatedMessageFormat.FORMAT, exchange, key, List.of(),
                    SimulatedMessageFormat.header(id, -1), SimulatedMessageFormat.body(id, bodyBytes), persistent, 0,
                    Message.NO_TTL, null), completion, producer);
            completion.seal();
        });
    }

    /** Settles the first message, if there is one. The request waits while the queue has stopped its deliveries. */
    void take(String queue, Delivery.Outcome outcome, Runnable taken) {
        pendingGets++;
        loop.execute(() -> session.consumers().get(queue, false, Callback.of(delivery -> {
            pendingGets--;
            if (delivery != null) {
                SimulatedBodies.verify(session, delivery.message());
                taken.run();
                delivery.releaseMessage();
                delivery.settle(outcome);
            }
        }, error -> {
            pendingGets--;
            InvariantViolationError.unless(error instanceof BrokerError.NotFound, "a get failed: %s", error);
        })));
    }
}
