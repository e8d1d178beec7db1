package io.sluicemq.simulation.link;

import static io.sluicemq.simulation.SimulationProfile.oneOf;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.SimulatedMessageFormat;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** The producers and consumers of one broker, until it crashes. */
final class BridgeWorkload extends SimulatedSession {

    private static final int MAX_UNCONFIRMED = 30;
    private static final int MAX_BODY_BYTES = 2000;

    private record HeldDelivery(Delivery delivery, TransferLedger.Copy copy) {}

    final List<Subscriber> consumers = new ArrayList<>();

    private final BridgeSimulation simulation;
    private final SimulatedNode node;
    private final RandomGenerator random;
    private final TransferLedger ledger;
    private final List<HeldDelivery> held = new ArrayList<>();
    private int unconfirmed;
    private int tags;
    private boolean acknowledgesAtOnce;

    BridgeWorkload(BridgeSimulation simulation, SimulatedNode node, ManualLoop loop) {
        super(node, loop);
        this.simulation = simulation;
        this.node = node;
        this.random = simulation.random;
        this.ledger = simulation.ledger;
    }

    /** Runs an action on the client's loop, unless the client is still connecting. */
    void run(Consumer<BridgeWorkload> action) {
        if (session != null) {
            loop.run(() -> action.accept(this));
        }
    }

    void declareQueues() {
        RandomGenerator random = simulation.random;
        Map<String, Object> priorities = random.nextBoolean() ? Map.of() : Map.of("x-max-priority", 2);
        // With a limit in bytes, a small message can fit directly after a large one was refused.
        Map<String, Object> limit = Map.of(
                "x-max-length", oneOf(random, 3, 50, 50),
                "x-max-length-bytes", 2 * MAX_BODY_BYTES,
                "x-overflow", "reject-publish");
        session.topology().declareQueue(new QueueSpec(BridgeLayout.WORK, true, false, false, priorities),
                expect(status -> {}));
        session.topology().declareQueue(new QueueSpec(BridgeLayout.BOUNDED, true, false, false, limit),
                expect(status -> {}));
        for (String queue : BridgeLayout.QUEUES) {
            if (BridgeLayout.topicOf(queue) instanceof String topic) {
                session.topology().declareBoundQueue(new QueueSpec(queue, true, false, false, Map.of()),
                        AddressOperations.TOPIC_EXCHANGE, topic, expect(status -> {}));
            }
        }
    }

    /** Performs a random action. */
    void act() {
        String queue = simulation.pick(BridgeLayout.QUEUES);
        switch (random.nextInt(20)) {
            case 0, 1, 2, 3, 4 -> {
                for (int i = oneOf(random, 1, 1, 2, 8); i > 0 && unconfirmed < MAX_UNCONFIRMED; i--) {
                    publish(queue);
                }
            }
            case 5, 6, 7 -> {
                if (consumers.size() < 4) {
                    subscribe(queue, queue.equals(BridgeLayout.WORK) && random.nextInt(3) > 0);
                }
            }
            case 8 -> {
                if (!consumers.isEmpty()) {
                    simulation.pick(consumers).cancel();
                }
            }
            default -> {
                for (int i = random.nextInt(8); i > 0 && !held.isEmpty(); i--) {
                    settle(held.remove(random.nextInt(held.size())), random.nextInt(8) > 0);
                }
            }
        }
    }

    private void publish(String queue) {
        long id = ledger.nextId();
        String topic = BridgeLayout.topicOf(queue);
        Message message = new Message(
                SimulatedMessageFormat.FORMAT,
                topic != null ? AddressOperations.TOPIC_EXCHANGE : "",
                topic != null ? topic : queue,
                List.of(),
                SimulatedMessageFormat.header(id, -1),
                SimulatedMessageFormat.body(id, random.nextInt(oneOf(random, 16, MAX_BODY_BYTES))),
                random.nextInt(8) > 0,
                random.nextInt(3),
                Message.NO_TTL,
                session);
        unconfirmed++;
        Completion confirm = completion(error -> {
            unconfirmed--;
            if (error == null && message.durable()) {
                ledger.onConfirmed(id, queue, node.index);
            }
        });
        InvariantViolationError.unless(session.producers().publish(message, confirm).queueCount() > 0,
                "message %d has no route", id);
        confirm.seal();
    }

    void subscribe(String queue, boolean selective) {
        RemainderSelector selector =
                selective ? new RemainderSelector(Integer.toString(random.nextInt(RemainderSelector.MODULUS))) : null;
        Subscriber subscriber = new Subscriber(queue, selector);
        int prefetch = oneOf(random, 1, 5, 30);
        ConsumerSpec spec = new ConsumerSpec(
                queue, "c" + tags++, false, false, false, prefetch, ConsumerSpec.CreditMode.NONE, 0, false, selector,
                Map.of());
        session.consumers().subscribe(spec, subscriber, expect(handle -> {
            subscriber.handle = handle;
            consumers.add(subscriber);
        }));
    }

    void cancelAll() {
        List.copyOf(consumers).forEach(Subscriber::cancel);
    }

    /** Acknowledges all present and future deliveries. */
    void acknowledgeAll() {
        acknowledgesAtOnce = true;
        while (!held.isEmpty()) {
            settle(held.removeLast(), true);
        }
    }

    /** Undoes {@link #acknowledgeAll}, and cancels the consumers. */
    void holdDeliveries() {
        acknowledgesAtOnce = false;
        List.copyOf(consumers).forEach(Subscriber::cancel);
    }

    private void settle(HeldDelivery next, boolean accept) {
        if (!accept) {
            ledger.onRequeued(next.copy);
            next.delivery.settle(Delivery.Outcome.REQUEUED);
            return;
        }
        ledger.onAcknowledged(next.copy);
        Completion durable = completion(error -> {
            if (error == null) {
                ledger.onRemoved(next.copy);
            }
        });
        durable.addPending();
        next.delivery.settle(Delivery.Outcome.ACCEPTED, durable);
        durable.seal();
    }

    /** A consumer with a prefetch limit and an optional selector. */
    final class Subscriber extends StrictConsumer {
        private final String queue;
        private final RemainderSelector selector;
        private ConsumerHandle handle;

        private Subscriber(String queue, RemainderSelector selector) {
            this.queue = queue;
            this.selector = selector;
        }

        /** Returns whether the links must bring this copy to the consumer. */
        boolean attracts(TransferLedger.Copy copy) {
            boolean reachable = simulation.layout.isCopied(queue)
                    ? copy.broker() == node.index
                    : simulation.layout.attractsAll(node.index);
            return reachable && copy.queue().equals(queue) && (selector == null || selector.matchesId(copy.id()));
        }

        private void cancel() {
            consumers.remove(this);
            handle.cancel(expect(done -> {}));
        }

        @Override
        public void deliver(Delivery delivery) {
            simulation.onActivity();
            held.add(new HeldDelivery(delivery, ledger.onDelivered(delivery, node)));
            int bytes = delivery.windowBytes();
            delivery.releaseMessage();
            loop.execute(() -> {
                handle.written(bytes);
                if (acknowledgesAtOnce) {
                    acknowledgeAll();
                }
            });
        }

        @Override
        public String toString() {
            return selector == null ? queue : queue + " where " + selector.text();
        }
    }
}
