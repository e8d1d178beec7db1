package io.sluicemq.broker.engine;

import io.sluicemq.api.Client;
import io.sluicemq.api.Client.QueueSpec;
import io.sluicemq.api.ConsumerSink.Cut;
import io.sluicemq.api.ConsumerSpec;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.broker.engine.TestBroker.Answer;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.flow.AddressSettings;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.broker.flow.ConsumerPolicy;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.flow.TopicRules;
import io.sluicemq.broker.flow.TopicRules.TopicRule;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Fixture for slow-consumer tests, with two manual loops: one for the consumer, one for the publisher. */
final class RuledBroker {

    static final long NONE = ConsumerRule.NONE;
    static final long PERIOD = TimeUnit.SECONDS.toNanos(5);

    final TestBroker broker = new TestBroker(2);
    final TestClient client = broker.connect(0);
    final TestClient publisher = broker.connect(1);

    // ---- settings

    static ConsumerRule rule(ConsumerPolicy policy, long bytes, long messages, long ageMillis, long rate) {
        return new ConsumerRule(bytes, messages, ageMillis, rate, PERIOD, policy, false, Cut.CHANNEL);
    }

    static ConsumerRule count(ConsumerPolicy policy, long messages) {
        return rule(policy, NONE, messages, NONE, NONE);
    }

    static ConsumerRule deletingDurable(ConsumerRule rule) {
        return new ConsumerRule(
                rule.maxBytes(), rule.maxMessages(), rule.maxAgeMillis(), rule.minPerSecond(), rule.periodNanos(),
                rule.policy(), true, rule.cut());
    }

    void rules(AddressSettings settings) {
        broker.engine.addressSettings(settings);
        broker.settle();
    }

    void queueRule(String match, ConsumerRule rule) {
        rules(new AddressSettings(List.of(new AddressSettings.Rule(match, rule))));
    }

    void topicRule(String key, ConsumerRule rule) {
        rules(new AddressSettings(List.of(), new TopicRules(List.of(new TopicRule(key, rule)))));
    }

    // ---- queues

    void queueUnder(ConsumerRule rule) {
        queueRule("q", rule);
        client.declares("q", Map.of());
    }

    /** Subscribes a {@link #obedient} to queue {@code q}. */
    TestConsumer consumerUnder(ConsumerRule rule, int prefetch) {
        queueUnder(rule);
        return obedient(client, "q", prefetch);
    }

    String subscription(TestClient of, String key) {
        String queue = of.<Client.QueueStatus>asks(
                reply -> of.client.declareQueue(new QueueSpec("", false, true, false, Map.of()), reply))
                .result()
                .name();
        bind(queue, key);
        return queue;
    }

    void bind(String queue, String key) {
        client.<Void>asks(reply -> client.client.bind(toTopics(queue, key), reply)).result();
    }

    void unbind(String queue, String key) {
        client.<Void>asks(reply -> client.client.unbind(toTopics(queue, key), reply)).result();
    }

    private static Client.BindingSpec toTopics(String queue, String key) {
        return new Client.BindingSpec("amq.topic", queue, false, key, Map.of());
    }

    boolean exists(String queue) {
        Answer<Client.QueueStatus> answer = client.asks(reply -> client.client.findQueue(queue, reply));
        return answer.error == null;
    }

    // ---- consumers

    /** Subscribes a consumer that closes like a channel when it is reported as slow. */
    TestConsumer obedient(TestClient of, String queue, int prefetch) {
        TestConsumer consumer = new TestConsumer(of);
        consumer.onTooSlow = () -> {
            consumer.port.cancel(new Answer<Void>());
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

    AddressState state(String queue) {
        var states = broker.engine.addressStates(null, queue, false);
        broker.loops.advance(TimeUnit.MILLISECONDS.toNanos(300));
        return states.join().getFirst();
    }

    AddressState.ConsumerMeasure measure(String queue) {
        return state(queue).queues().getFirst().consumers().getFirst().measure();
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

    Answer<Void> publishesOne(String queue) {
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
