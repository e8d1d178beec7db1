package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.topology.TopologyOperations.BindingStatus;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Declaring queues with an initial binding, queue quotas and redeclaration. */
class QueueDeclarationTest {

    private static final QueueSpec QUEUE = new QueueSpec("q", true, false, false, Map.of("x-topic", "t"));

    private JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private TestClient client = broker.connect(0);

    private RecordingCallback<QueueStatus> declare(QueueSpec queue, String exchange, String key) {
        return client.asks(reply -> client.client.topology().declareBoundQueue(queue, exchange, key, reply));
    }

    private BindingStatus bound(String key) {
        return client.<BindingStatus>asks(reply -> client.client.topology().isBound("amq.topic", "q", key, reply))
                .result();
    }

    @Test
    void shouldBindAQueueInTheChangeThatDeclaresIt() {
        assertThat(declare(QUEUE, "amq.topic", "a.#").result()).isEqualTo(new QueueStatus("q", 0, 0));
        assertThat(bound("a.#")).isEqualTo(BindingStatus.YES);
        // An existing queue is bound too and keeps its other bindings.
        assertThat(declare(QUEUE, "amq.topic", "b").result()).isEqualTo(new QueueStatus("q", 0, 0));
        assertThat(declare(QUEUE, "amq.topic", "b").result()).isEqualTo(new QueueStatus("q", 0, 0));
        assertThat(bound("a.#")).isEqualTo(BindingStatus.YES);
        assertThat(bound("b")).isEqualTo(BindingStatus.YES);
        assertThat(broker.counters().get(Counter.BINDINGS)).isEqualTo(2);
    }

    @Test
    void shouldKeepTheBindingAsLongAsTheQueue() {
        declare(QUEUE, "amq.topic", "a");
        declare(QUEUE, "amq.topic", "b");
        broker = broker.crashAndReopen();
        client = broker.connect(1);
        assertThat(bound("a")).isEqualTo(BindingStatus.YES);
        assertThat(bound("b")).isEqualTo(BindingStatus.YES);
    }

    @Test
    void shouldDeclareAndBindNothingIfItCannotDoBoth() {
        assertThat(declare(QUEUE, "none", "a").error).isEqualTo(
                new BrokerError.NotFound(BrokerError.Kind.EXCHANGE, "none", "/"));
        RecordingCallback<QueueSpec> none = client.asks(reply -> client.client.topology().describeQueue("q", reply));
        assertThat(none.error).isEqualTo(new BrokerError.NotFound(BrokerError.Kind.QUEUE, "q", "/"));
        declare(QUEUE, "amq.topic", "a");
        QueueSpec other = new QueueSpec("q", true, false, false, Map.of("x-topic", "u"));
        assertThat(declare(other, "amq.topic", "b").error).isInstanceOf(BrokerError.Inequivalent.class);
        assertThat(bound("b")).isEqualTo(BindingStatus.QUEUE_NOT_BOUND_WITH_KEY);
    }

    // ---- user quotas

    private static UserPrincipal user(String name, long mostQueues) {
        UserPrincipal user = UserPrincipal.named(name, UserAccess.ALL);
        user.usage().queues().limit(mostQueues);
        return user;
    }

    private static RecordingCallback<QueueStatus> declare(TestClient by, String name) {
        QueueSpec spec = new QueueSpec(name, true, false, false, Map.of());
        return by.asks(reply -> by.client.topology().declareQueue(spec, reply));
    }

    /** Redeclaring a queue does not count. */
    @Test
    void shouldCountAUsersQueuesAcrossRestarts() {
        TestClient anns = broker.connect(1, user("ann", 2));
        declare(anns, "a").result();
        declare(anns, "b").result();
        declare(client, "others").result();
        BrokerError refusal = new BrokerError.LimitReached("queues", "ann", "/", 2);
        assertThat(declare(anns, "c").error).isEqualTo(refusal);
        declare(anns, "a").result();
        declare(anns, "others").result();

        broker = broker.crashAndReopen();
        anns = broker.connect(1, user("ann", 2));
        client = broker.connect(0);
        assertThat(declare(anns, "c").error).as("recovered from the journal").isEqualTo(refusal);
        client.<Long>asks(reply -> client.client.topology().deleteQueue("a", false, false, reply)).result();
        declare(anns, "c").result();

        broker = broker.stopAndReopen();
        anns = broker.connect(1, user("ann", 2));
        assertThat(declare(anns, "d").error).as("recovered from a checkpoint").isEqualTo(refusal);
        assertThat(broker.counters().get(Counter.REFUSED_BY_USER_LIMIT)).isEqualTo(1);
        assertThat(broker.counters().queues()).isEqualTo(3);
        declare(broker.connect(1, user("ann", 3)), "d").result();
        declare(broker.connect(1, user("bob", 1)), "bobs").result();
    }

    @Test
    void shouldDescribeWhatWasDeclared() {
        declare(QUEUE, "amq.topic", "a");
        QueueSpec exclusive = new QueueSpec("mine", false, true, false, Map.of());
        client.<QueueStatus>asks(reply -> client.client.topology().declareQueue(exclusive, reply));
        ExchangeSpec exchange = new ExchangeSpec("ex", "headers", false, true, true, Map.of("k", "v"));
        client.<Void>asks(reply -> client.client.topology().declareExchange(exchange, reply));
        assertThat(client.<QueueSpec>asks(reply -> client.client.topology().describeQueue("q", reply)).result())
                .isEqualTo(QUEUE);
        TestClient second = broker.connect(1);
        assertThat(second.<QueueSpec>asks(reply -> second.client.topology().describeQueue("mine", reply)).result())
                .isEqualTo(exclusive);
        assertThat(second.<ExchangeSpec>asks(reply -> second.client.topology().describeExchange("ex", reply)).result())
                .isEqualTo(exchange);
        RecordingCallback<ExchangeSpec> none =
                second.asks(reply -> second.client.topology().describeExchange("none", reply));
        assertThat(none.error).isEqualTo(new BrokerError.NotFound(BrokerError.Kind.EXCHANGE, "none", "/"));
    }

    private RecordingCallback<QueueStatus> declares(boolean durable, Map<String, Object> arguments) {
        return client.asks(
                reply -> client.client.topology().declareQueue(new QueueSpec("q", durable, false, false, arguments),
                        reply));
    }

    @Test
    void shouldCompareRedeclarationsByEffect() {
        declares(true, Map.of("app-owner", "a")).result();
        declares(true, Map.of()).result();
        Map.<String, Object>of(
                "x-queue-type", "classic", "app-owner", "b", "x-mine", 1, "x-overflow", "drop-head",
                "x-single-active-consumer", false, "x-queue-mode", "lazy")
                .forEach((name, value) -> declares(true, Map.of(name, value)).result());
        Map.<String, Object>of("x-queue-type", "quorum", "x-max-length", 1, "x-consumer-timeout", 90_000, "x-expires",
                0)
                .forEach((name, value) -> assertThat(declares(true, Map.of("a", 1, name, value, "z", 1)).error())
                        .isInstanceOfSatisfying(
                                BrokerError.Inequivalent.class, e -> assertThat(e.property()).isEqualTo(name)));
    }

    @Test
    void shouldLetARedeclarationOmitTheConsumerTimeoutButNotChangeIt() {
        declares(true, Map.of("x-consumer-timeout", 90_000)).result();
        declares(true, Map.of()).result();
        assertThat(declares(true, Map.of("x-consumer-timeout", 1)).error())
                .isInstanceOf(BrokerError.Inequivalent.class);
        declares(true, Map.of("x-consumer-timeout", 90_000L)).result();
    }

    /** No client chose the arguments of an auto-created queue. */
    @Test
    void shouldIgnoreExtraArgumentsOfAnAutoCreatedQueue() {
        declares(true, Map.of("x-max-priority", 9, QueueSpec.AUTO_CREATED, true)).result();
        declares(true, Map.of()).result();
        declares(true, Map.of("x-max-priority", 9L)).result();
        assertThat(declares(true, Map.of("x-max-priority", 5)).error()).isInstanceOf(BrokerError.Inequivalent.class);
        assertThat(declares(true, Map.of("x-message-ttl", 5)).error()).isInstanceOf(BrokerError.Inequivalent.class);
        assertThat(declares(false, Map.of()).error()).isInstanceOf(BrokerError.Inequivalent.class);
    }

    @Test
    void shouldUseADeclaredQueueInsteadOfAutoCreating() {
        declares(true, Map.of("x-message-ttl", 5000)).result();
        declares(true, Map.of("x-max-priority", 9, QueueSpec.AUTO_CREATED, true)).result();
        assertThat(declares(true, Map.of()).error()).isInstanceOf(BrokerError.Inequivalent.class);
    }
}
