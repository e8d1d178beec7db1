package io.sluicemq.simulation.link;

import static io.sluicemq.simulation.SimulationProfile.oneOf;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** The client of one broker in a {@link PeerSimulation}, until that broker crashes. */
final class PeerWorkload extends SimulatedSession {

    private static final int MAX_UNCONFIRMED = 10;

    private final PeerSimulation simulation;
    private final int broker;
    private final Set<String> subscribed = new HashSet<>();
    private final ArrayDeque<Delivery> held = new ArrayDeque<>();
    private int unconfirmed;

    PeerWorkload(PeerSimulation simulation, SimulatedNode node, ManualLoop loop) {
        super(node, loop);
        this.simulation = simulation;
        this.broker = node.index;
    }

    void declare(String queue, Map<String, Object> arguments) {
        session.topology().declareQueue(new QueueSpec(queue, true, false, false, arguments), expect(_ -> {}));
    }

    void publish(GeneratedMessage generated) {
        Message message = generated.message();
        if (unconfirmed >= MAX_UNCONFIRMED) {
            return;
        }
        unconfirmed++;
        if (message.bodyBytes() <= BodyStore.THRESHOLD_BYTES) {
            publish(generated, message);
        } else {
            session.bodies().spill(message, Callback.of(chunked -> {
                publish(generated, chunked);
                chunked.releaseBody();
            }, _ -> unconfirmed--));
        }
    }

    private void publish(GeneratedMessage generated, Message message) {
        Completion confirm = completion(error -> {
            unconfirmed--;
            if (error == null) {
                simulation.onConfirmed(generated);
            }
        });
        session.producers().publish(message.withBodyOf(message), confirm);
        confirm.seal();
    }

    void subscribe(String queue) {
        if (subscribed.add(queue)) {
            Receiver receiver = new Receiver();
            session.consumers().subscribe(new ConsumerSpec(queue, queue, false, false, false,
                    oneOf(simulation.random, 1, 5, 30), ConsumerSpec.CreditMode.NONE, 0, false, null, Map.of()),
                    receiver, expect(handle -> receiver.handle = handle));
        }
    }

    void acknowledge(int count) {
        for (int i = 0; i < count && !held.isEmpty(); i++) {
            held.remove().settle(Delivery.Outcome.ACCEPTED);
        }
    }

    private final class Receiver extends StrictConsumer {
        private ConsumerHandle handle;

        @Override
        public void deliver(Delivery delivery) {
            simulation.onActivity();
            session.bodies().load(delivery.message(), Integer.MAX_VALUE, Callback.of(loaded -> loop.execute(() -> {
                simulation.onDelivered(broker, delivery.queue(), loaded);
                handle.written(delivery.windowBytes());
                delivery.releaseMessage();
                held.add(delivery);
                acknowledge(simulation.isFinishing() ? Integer.MAX_VALUE : 0);
            }), _ -> {})); // the journal has failed, and the message is redelivered after the restart
        }
    }
}
