package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressPolicy;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.QueueSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.broker.settings.VirtualHostPolicies;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Kind;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Holds the broker to the table of compatibility. The differential campaign holds the table to RabbitMQ. */
class RabbitMqCompatibilityTest {

    private JournaledTestBroker broker;
    private TestClient client;
    private int names;

    private void use(JournaledTestBroker next) {
        broker = next;
        client = broker.connect(0);
    }

    @Test
    void shouldRefuseExactlyTheRefusedEntriesAndInvalidValuesByName() {
        use(JournaledTestBroker.fresh(1));
        for (CompatibilityEntry entry : CompatibilityTable.ENTRIES) {
            if (entry.kind() == Kind.POLICY_KEY || entry.kind() == Kind.OPERATOR_POLICY_KEY
                    || entry.name().equals(QueueSpec.TYPE)) {
                continue;
            }
            String name = entry.name().replace("*", "other");
            BrokerError error = request(entry, name, entry.samples().isEmpty() ? 1 : entry.samples().getFirst());
            if (entry.isRefused()) {
                assertThat(error).as(entry.id()).isNotNull().asString().contains(name);
            } else {
                assertThat(error).as(entry.id()).isNull();
                if (!entry.values().equals("any")) {
                    assertThat(request(entry, name, 1.5)).as(entry.id()).isNotNull().asString().contains(name);
                }
            }
        }
    }

    private BrokerError request(CompatibilityEntry entry, String name, Object value) {
        String resource = "r" + names++;
        return switch (entry.kind()) {
            case QUEUE_TYPE -> declare(queue(resource, name, Map.of()));
            case QUEUE_ARGUMENT -> declare(queue(resource, entry.target().label(), Map.of(name, value)));
            case EXCHANGE_TYPE -> declare(resource, name, Map.of("x-delayed-type", "direct"));
            case EXCHANGE_ARGUMENT -> declare(resource, "x-consistent-hash", Map.of(name, value));
            case BINDING_ARGUMENT -> client.<Void>asks(reply -> client.client.topology()
                    .bind(new BindingSpec("amq.headers", "amq.topic", true, "", Map.of(name, value)), reply)).error;
            default -> {
                assertThat(declare(queue(resource, entry.target().label(), Map.of()))).isNull();
                TestConsumer consumer = new TestConsumer(client) {
                    @Override
                    public BrokerError checkStream(ConsumerSpec spec, String virtualHost) {
                        return null;
                    }
                };
                yield client.<ConsumerHandle>asks(reply -> client.client.consumers().subscribe(
                        new ConsumerSpec(resource, resource, false, false, false, 1, ConsumerSpec.CreditMode.NONE, 0,
                                false, null, Map.of(name, value)),
                        consumer, reply)).error;
            }
        };
    }

    private static QueueSpec queue(String name, String type, Map<String, Object> arguments) {
        QueueSpec queue = new QueueSpec(name, true, false, false, new HashMap<>(arguments)).with(QueueSpec.TYPE, type);
        return arguments.containsKey("x-dead-letter-routing-key") && !type.equals("stream")
                ? queue.with("x-dead-letter-exchange", "")
                : queue;
    }

    private BrokerError declare(QueueSpec queue) {
        return client.<QueueStatus>asks(reply -> client.client.topology().declareQueue(queue, reply)).error;
    }

    private BrokerError declare(String name, String type, Map<String, Object> arguments) {
        return client.<Void>asks(reply -> client.client.topology()
                .declareExchange(new ExchangeSpec(name, type, false, false, false, arguments), reply)).error;
    }

    @ParameterizedTest
    @CsvSource({"classic, 13, 2", "quorum, 1, 23"})
    void shouldKeepTheTurnOfAConsumerAtItsPrefetchLimitOnlyInAClassicQueue(String type, String ofLimited,
            String ofOther) {
        use(JournaledTestBroker.fresh(2));
        client.declaresDurable("q", Map.of(QueueSpec.TYPE, type));
        TestConsumer limited = client.consumes("q", 1);
        TestConsumer other = client.consumes("q", 9);
        publishPriorities(1, 2);
        limited.settles(0, Outcome.ACCEPTED);
        publishPriorities(3);

        assertThat(String.join("", limited.texts())).isEqualTo(ofLimited);
        assertThat(String.join("", other.texts())).isEqualTo(ofOther);
    }

    @Test
    void shouldDeliverTheHigherPrioritiesOfAQuorumQueueFirstAlsoAfterRestarts() {
        use(JournaledTestBroker.fresh(2));
        client.declaresDurable("q", Map.of(QueueSpec.TYPE, "quorum"));
        publishPriorities(1, 4, 0, 9, 31);
        use(broker.stopAndReopen());
        publishPriorities(3, 5, 200, 30);
        use(broker.crashAndReopen());
        client.declaresDurable("q", Map.of(QueueSpec.TYPE, "quorum"));
        publishPriorities(10);

        assertThat(client.consumes("q", 0).texts())
                .containsExactly("31", "200", "30", "10", "9", "5", "1", "4", "0", "3");
    }

    private TestConsumer consumeWith(int priority) {
        return client.consumes(new ConsumerSpec("q", "c" + names++, false, false, false, 2, false, priority, Map.of()));
    }

    @ParameterizedTest
    @CsvSource({"quorum, 1, 23", "classic, 123, ''"})
    void shouldLetAHigherPriorityTakeOverOnlyInAQuorumQueue(String type, String ofFirst, String ofHighest) {
        use(JournaledTestBroker.fresh(2));
        client.declaresDurable("q", Map.of(QueueSpec.TYPE, type, "x-single-active-consumer", true));
        TestConsumer first = consumeWith(0);
        publishTo("q", "1");
        TestConsumer higher = consumeWith(1);
        TestConsumer highest = consumeWith(2);
        publishTo("q", "2");
        publishTo("q", "3");
        assertThat(highest.texts()).as("the first consumer has not settled its delivery").isEmpty();

        first.settles(0, Outcome.ACCEPTED);

        assertThat(String.join("", first.texts())).isEqualTo(ofFirst);
        assertThat(String.join("", highest.texts())).isEqualTo(ofHighest);
        assertThat(higher.texts()).isEmpty();
    }

    @Test
    void shouldReturnToTheEarlierSingleActiveConsumerWhenTheHigherPriorityLeaves() {
        use(JournaledTestBroker.fresh(2));
        client.declaresDurable("q", Map.of(QueueSpec.TYPE, "quorum", "x-single-active-consumer", true));
        TestConsumer first = consumeWith(0);
        TestConsumer equal = consumeWith(0);
        publishTo("q", "1");
        TestConsumer brief = consumeWith(1);
        publishTo("q", "2");
        client.<Void>asks(brief.port::cancel).result();
        assertThat(first.texts()).containsExactly("1", "2");

        TestConsumer higher = consumeWith(1);
        first.settles(0, Outcome.ACCEPTED);
        first.settles(1, Outcome.REQUEUED);
        higher.settles(0, Outcome.ACCEPTED);
        client.<Void>asks(higher.port::cancel).result();
        publishTo("q", "3");
        first.settles(2, Outcome.ACCEPTED);
        TestConsumer last = consumeWith(1);
        publishTo("q", "4");

        assertThat(first.texts()).containsExactly("1", "2", "3");
        assertThat(higher.texts()).containsExactly("2");
        assertThat(last.texts()).as("an idle consumer is replaced at once").containsExactly("4");
        assertThat(equal.texts()).isEmpty();
    }

    private void publishPriorities(int... priorities) {
        for (int priority : priorities) {
            client.publishesConfirmed(TestBroker.message("", "q", "" + priority, priority, Message.NO_TTL)).result();
        }
    }

    @Test
    void shouldLetAPolicyExtendTheRetentionOfAStream() {
        use(JournaledTestBroker.open(new JournaledTestBroker.Setup(1)
                .withAddressSettings(settings(policy(false, "streams", Map.of("max-length-bytes", 10_000_000))))));
        client.declaresDurable("q", Map.of(QueueSpec.TYPE, "stream", "x-max-length-bytes", 20_000,
                "x-stream-max-segment-size-bytes", 0));
        client.does(() -> IntStream.range(0, 200)
                .forEach(_ -> client.client.producers().publish(TestBroker.message("", "q", "x".repeat(1000)), null)));
        use(broker.crashAndReopen());

        assertThat(client.depth("q")).isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {"none", "checkpoint", "crash", "move"})
    void shouldKeepTheTtlWithWhichEachMessageWasEnqueued(String event) {
        use(JournaledTestBroker.fresh(2));
        client.declaresDurable("q", Map.of());
        publishTo("q", "before");
        apply(settings(policy(false, "queues", Map.of("message-ttl", 1000))));
        publishTo("q", "during");
        client.declaresDurable("new", Map.of());
        switch (event) {
            case "checkpoint" -> broker.checkpoint();
            case "crash" -> use(broker.crashAndReopen());
            case "move" -> {
                client.closes();
                use(broker.moveToNewBroker());
            }
            default -> {}
        }
        apply(settings(policy(false, "queues", Map.of("message-ttl", 1000))));
        publishTo("q", "also during");
        publishTo("new", "during");
        apply(settings());
        publishTo("q", "after");

        use(broker.crashAndReopen());
        publishTo("q", "restarted");
        use(broker.crashAndReopen());
        broker.advanceMillis(2000);

        assertThat(client.consumes("q", 0).texts()).containsExactly("before", "after", "restarted");
        assertThat(client.depth("new")).isZero();
    }

    @Test
    void shouldNotApplyTheTtlOfAPolicyThatArrivesWithTheRestartToEarlierMessages() {
        JournaledTestBroker.Setup setup = new JournaledTestBroker.Setup(1)
                .withAddressSettings(settings(policy(false, "queues", Map.of("message-ttl", 1000))));
        use(JournaledTestBroker.open(setup));
        apply(settings());
        client.declaresDurable("q", Map.of());
        publishTo("q", "before");
        use(broker.crashAndReopen());
        publishTo("q", "after");
        use(broker.crashAndReopen());
        broker.advanceMillis(2000);

        assertThat(client.consumes("q", 0).texts()).containsExactly("before");
    }

    private void publishTo(String queue, String text) {
        client.publishesConfirmed(JournaledTestBroker.persistent(queue, text)).result();
    }

    private void apply(AddressSettings settings) {
        var _ = broker.engine.addressSettings(settings);
        broker.settle();
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # type,  key,                  argument,       policy,             operator policy, result
            classic, max-length-bytes,     1,              2,                  3,               1
            quorum,  max-length-bytes,     3,              2,                  ,                2
            stream,  max-length-bytes,     1,              2,                  ,                2
            stream,  max-length-bytes,     1,              2,                  3,               2
            stream,  max-length-bytes,     1,              3,                  2,               2
            stream,  max-length-bytes,     1,              ,                   3,               3
            stream,  max-age,              1h,             7D,                 ,                7D
            stream,  stream-max-segment-size-bytes, 1,     2,                  ,                2
            stream,  consumer-timeout,     1,              2,                  ,                1
            classic, overflow,             reject-publish, drop-head,          drop-head,       reject-publish
            classic, overflow,             ,               reject-publish,     drop-head,       drop-head
            quorum,  overflow,             drop-head,      reject-publish,     ,                reject-publish
            quorum,  overflow,             drop-head,      reject-publish-dlx, reject-publish,  reject-publish
            quorum,  dead-letter-exchange, a,              b,                  ,                a
            quorum,  delivery-limit,       -1,             5,                  -1,              5
            quorum,  delayed-retry-type,   failed,         all,                returned,        returned
            quorum,  delayed-retry-min,    1,              2,                  3,               1
            """)
    void shouldResolveAsRabbitMqDoes(String type, String key, String argument, String policy, String operator,
            String result) throws Exception {
        QueueSpec queue = queue("q", type, definition("x-" + key, argument));
        AddressSettings settings = settings(
                policy(false, "all", definition(key, policy)), policy(true, "all", definition(key, operator)));

        assertThat(new QueueSettings(settings, "/", queue, QueueOptions.parse(queue, "/")).arguments())
                .containsAllEntriesOf(definition("x-" + key, result));
    }

    @ParameterizedTest
    @CsvSource({"classic, classic_queues, delivery-limit, false", "classic, all, max-in-memory-length, false",
        "stream, streams, message-ttl, false", "quorum, queues, initial-cluster-size, false",
        "quorum, queues, queue-version, true", "quorum, all, alternate-exchange, true",
        "quorum, classic_queues, expires, false"})
    void shouldSkipAWholePolicyWithAKeyThatTheTypeLacks(String type, String applyTo, String key, boolean applies) {
        AddressSettings settings = settings(policy(false, applyTo, Map.of("max-length-bytes", 1, key, 1)));

        assertThat(QueueSettings.optionsOf(settings, "/", queue("q", type, Map.of())).maxBodyBytes())
                .isEqualTo(applies ? 1 : QueueOptions.NONE);
    }

    private static Map<String, Object> definition(String key, String text) {
        return text == null ? Map.of() : Map.of(key, text.matches("-?\\d+") ? (Object) Long.valueOf(text) : text);
    }

    private static AddressPolicy policy(boolean operator, String applyTo, Map<String, Object> definition) {
        Map<String, Object> arguments = new HashMap<>();
        definition.forEach((key, value) -> arguments.put(CompatibilityTable.argumentOf(key), value));
        return new AddressPolicy(
                new PolicyDefinition("/", "p", operator, "", applyTo, 0, definition), _ -> true, arguments);
    }

    private static AddressSettings settings(AddressPolicy... policies) {
        return new AddressSettings(List.of(), SlowConsumerTopicRules.NONE,
                Map.of("/", new VirtualHostPolicies(List.of(policies), "classic")));
    }
}
