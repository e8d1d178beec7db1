package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.simulation.InvariantViolationError;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The broker reports a consumer if, and only if, it leaves a delivery unsettled for the queue's consumer timeout. */
final class ConsumerTimeoutWorkload extends FeatureWorkload {

    private static final int MAX_CONSUMERS = 3;
    private static final Duration TIMEOUT = Duration.ofMillis(40);

    private final List<Subscriber> subscribers = new ArrayList<>();

    ConsumerTimeoutWorkload(FeatureSimulation simulation) {
        super(simulation, "timeout");
    }

    @Override
    Map<String, Object> arguments(String queue) {
        return Map.of("x-consumer-timeout", TIMEOUT.toMillis());
    }

    @Override
    void connect() {
        super.connect();
        subscribers.clear();
    }

    @Override
    void act() {
        int choice = random.nextInt(4);
        if (choice == 0) {
            publishSome(simulation.pick(clients));
        } else if (subscribers.isEmpty() || (choice == 1 && subscribers.size() < MAX_CONSUMERS)) {
            subscribe(simulation.pick(clients));
        } else {
            Subscriber subscriber = simulation.pick(subscribers);
            subscriber.client.loop.run(subscriber::acknowledgeOne);
        }
    }

    private void subscribe(FeatureClient client) {
        Subscriber subscriber = new Subscriber(client);
        subscribers.add(subscriber);
        ConsumerSpec spec =
                new ConsumerSpec(queues.getFirst(), "c", false, false, false, 1 + random.nextInt(3), false, 0,
                        Map.of());
        client.loop.run(() -> client.session.consumers()
                .subscribe(spec, subscriber, client.<ConsumerHandle>expect(handle -> subscriber.handle = handle)));
    }

    @Override
    void verify() {
        simulation.quiesce();
        for (Subscriber subscriber : List.copyOf(subscribers)) {
            for (Receipt receipt : subscriber.unsettled) {
                unless(simulation.nanoTime() - receipt.receivedNanos <= TIMEOUT.toNanos(),
                        "%s is overdue, but its consumer was not reported", receipt.held.message());
            }
            subscriber.client.loop.run(subscriber::disconnect);
        }
        drain();
    }

    /** The broker dispatched the message between the two times. */
    private record Receipt(HeldDelivery held, long earliestNanos, long receivedNanos) {}

    private final class Subscriber implements ConsumerTarget {

        final FeatureClient client;
        final List<Receipt> unsettled = new ArrayList<>();
        @Nullable
        ConsumerHandle handle;
        private final long subscribedNanos = simulation.nanoTime();
        /** The deliveries whose acknowledgement the broker may not have processed yet. */
        private final List<Receipt> pending = new ArrayList<>();

        Subscriber(FeatureClient client) {
            this.client = client;
        }

        @Override
        public void deliver(Delivery delivery) {
            int bytes = delivery.windowBytes();
            HeldDelivery next = onDelivered(client, delivery);
            Receipt receipt =
                    new Receipt(next, Math.max(subscribedNanos, next.message().publishedNanos), simulation.nanoTime());
            unsettled.add(receipt);
            pending.add(receipt);
            client.loop.execute(() -> Objects.requireNonNull(handle).written(bytes));
        }

        void acknowledgeOne() {
            if (!unsettled.isEmpty()) {
                Receipt receipt = unsettled.remove(random.nextInt(unsettled.size()));
                acknowledge(receipt.held, () -> pending.remove(receipt));
            }
        }

        @Override
        public void onAckTimeout(String reason) {
            unless(pending.stream().anyMatch(each -> simulation.nanoTime() - each.earliestNanos >= TIMEOUT.toNanos()),
                    "a consumer without an overdue delivery was reported: %s", reason);
            simulation.count(FeatureEvent.CONSUMER_TIMEOUTS, 1);
            disconnect();
        }

        void disconnect() {
            if (subscribers.remove(this)) {
                Objects.requireNonNull(handle).cancel(Callback.always(() -> {
                    unsettled.forEach(each -> requeue(each.held));
                    unsettled.clear();
                }));
            }
        }

        @Override
        public void onCancelled(String reason) {
            throw new InvariantViolationError("the broker cancelled a consumer: " + reason);
        }

        @Override
        public void disconnectSlowConsumer(DisconnectScope scope) {
            onCancelled(TOO_SLOW);
        }

        @Override
        public long sentBytes() {
            return 0;
        }
    }
}
