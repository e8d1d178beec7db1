package io.sluicemq.broker.engine;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.broker.settings.SlowConsumerTopicRules.TopicRule;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Fixture for slow-consumer tests, with two manual loops: one for the consumer, one for the publisher. */
final class SlowConsumerTestBroker {

    static final long NONE = SlowConsumerSettings.NONE;
    static final long PERIOD = TimeUnit.SECONDS.toNanos(5);

    final TestBroker broker;
    final TestClient client;
    final TestClient publisher;

    SlowConsumerTestBroker() {
        this(new TestBroker(2));
    }

    SlowConsumerTestBroker(TestBroker broker) {
        this.broker = broker;
        this.client = broker.connect(0);
        this.publisher = broker.connect(1);
    }

    // ---- settings

    static SlowConsumerSettings rule(SlowConsumerPolicy policy, long bytes, long messages, long ageMillis, long rate) {
        return new SlowConsumerSettings(bytes, messages, ageMillis, rate, PERIOD, policy, false,
                DisconnectScope.CHANNEL);
    }

    static SlowConsumerSettings count(SlowConsumerPolicy policy, long messages) {
        return rule(policy, NONE, messages, NONE, NONE);
    }

    static SlowConsumerSettings deletingDurable(SlowConsumerSettings rule) {
        return new SlowConsumerSettings(
                rule.maxBytes(), rule.maxMessages(), rule.maxAgeMillis(), rule.minPerSecond(), rule.periodNanos(),
                rule.policy(), true, rule.disconnectScope());
    }

    void rules(AddressSettings settings) {
        broker.engine.addressSettings(settings);
        broker.settle();
    }

    void queueRule(String match, SlowConsumerSettings rule) {
        rules(new AddressSettings(List.of(AddressRule.of(match).withSlowConsumer(rule))));
    }

    void topicRule(String key, SlowConsumerSettings rule) {
        rules(new AddressSettings(List.of(), new SlowConsumerTopicRules(List.of(new TopicRule(key, rule)))));
    }

    // ---- queues

    void queueWith(SlowConsumerSettings rule) {
        queueRule("q", rule);
        client.declares("q", Map.of());
    }

    /** Subscribes a {@link #closingConsumer} to queue {@code q}. */
    TestConsumer consumerWith(SlowConsumerSettings rule, int prefetch) {
        queueWith(rule);
        return closingConsumer(client, "q", prefetch);
    }

    String subscription(TestClient of, String key) {
        String queue = of.<QueueStatus>asks(
                reply -> of.client.topology().declareQueue(new QueueSpec("", false, true, false, Map.of()), reply))
                .result()
                .name();
        bind(queue, key);
        return queue;
    }

    void bind(String queue, String key) {
        client.<Void>asks(reply -> client.client.topology().bind(toTopics(queue, key), reply)).result();
    }

    void unbind(String queue, String key) {
        client.<Void>asks(reply -> client.client.topology().unbind(toTopics(queue, key), reply)).result();
    }

    private static BindingSpec toTopics(String queue, String key) {
        return new BindingSpec("amq.topic", queue, false, key, Map.of());
    }

    boolean exists(String queue) {
        RecordingCallback<QueueStatus> answer =
                client.asks(reply -> client.client.topology().findQueue(queue, reply));
        return answer.error == null;
    }

    // ---- consumers

    /** Subscribes a consumer that closes like a channel when it is reported as slow. */
    TestConsumer closingConsumer(TestClient of, String queue, int prefetch) {
        TestConsumer consumer = new TestConsumer(of);
        consumer.onTooSlow = () -> {
            consumer.port.cancel(new RecordingCallback<Void>());
            consumer.deliveries.forEach(delivery -> delivery.settle(Outcome.REQUEUED));
        };
        return of.subscribes(
                new ConsumerSpec(queue, "tag", false, false, false, prefetch, false, 0, Map.of()), consumer);
    }

    static void accept(TestConsumer consumer, Delivery delivery) {
        consumer.deliveries.remove(delivery);
        if (consumer.port != null) {
            consumer.port.written(delivery.windowBytes());
        }
        delivery.settle(Outcome.ACCEPTED);
    }

    static void acceptAll(TestConsumer consumer) {
        List.copyOf(consumer.deliveries).forEach(delivery -> accept(consumer, delivery));
    }

    static void acceptsAtOnce(TestConsumer consumer) {
        consumer.onDelivery = (each, delivery) -> accept(each, delivery);
    }

    AddressView state(String queue) {
        var states = broker.engine.addressStates(null, queue, false);
        broker.loops.advance(TimeUnit.MILLISECONDS.toNanos(300));
        return states.join().getFirst();
    }

    AddressView.ConsumerUsage firstConsumer(String queue) {
        return state(queue).queues().getFirst().consumers().getFirst();
    }

    // ---- messages and time

    void publish(String key, int messages) {
        publish("", key, messages);
    }

    void publish(String exchange, String key, int messages) {
        for (int i = 0; i < messages; i++) {
            publisher.publishes(TestBroker.message(exchange, key, "m" + i));
        }
    }

    RecordingCallback<Void> publishesOne(String queue) {
        return publisher.publishesConfirmed(TestBroker.message("", queue, "held"));
    }

    /** Advances time by one check period. */
    void period() {
        broker.loops.advance(PERIOD);
    }

    /** Detection takes two periods, because a consumer must be slow for a whole one. */
    void periods(int count) {
        for (int i = 0; i < count; i++) {
            period();
        }
    }
}
