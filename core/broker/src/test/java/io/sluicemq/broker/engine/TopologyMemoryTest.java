package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.Collections;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The byte limit on queue, exchange and binding definitions. */
class TopologyMemoryTest {

    private static final long LIMIT = 1 << 20;
    private static final Map<String, Object> LARGE = Map.of("a", "x".repeat(100_000));

    private JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private TestClient client = broker.connect(0);

    private long used() {
        return broker.engine.topologyMemory().used();
    }

    private long usedByGuest() {
        return broker.engine.topologyMemory().share(Holder.virtualHost("/").user("guest")).used();
    }

    private RecordingCallback<Void> bind(String exchange, String key, Map<String, Object> arguments) {
        return client.asks(
                reply -> client.client.topology().bind(new BindingSpec(exchange, "q", false, key, arguments), reply));
    }

    private RecordingCallback<?> declare(String kind, String name) {
        return switch (kind) {
            case "queue" -> client.<QueueStatus>asks(reply -> client.declareDurable(name, Map.of(), reply));
            case "large queue" -> client.<QueueStatus>asks(reply -> client.declareDurable(name, LARGE, reply));
            case "large exchange" -> client.<Void>asks(reply -> client.client.topology()
                    .declareExchange(new ExchangeSpec(name, "topic", true, true, false, LARGE), reply));
            case "large binding" -> bind("amq.headers", name, LARGE);
            case "nested binding" -> bind("amq.direct", name, Map.of("a", Collections.nCopies(2500, Map.of())));
            case "long pattern" -> bind("amq.topic", name + ".".repeat(250), Map.of());
            default -> throw new IllegalArgumentException(kind);
        };
    }

    @Test
    void shouldChargeADurableQueueToItsApplicationAfterARestart() {
        Holder shop = Holder.virtualHost("/").user("guest").application("shop");
        client = broker.connectNamed(0, "192.0.2.2:1 -> 192.0.2.1:5672 shop");
        client.declaresDurable("q", Map.of());
        bind("amq.direct", "key", Map.of()).result();
        long charged = used();

        for (int restart = 0; restart < 2; restart++) {
            broker = broker.crashAndReopen();
            assertThat(broker.engine.topologyMemory().share(shop).used()).isEqualTo(charged);
            assertThat(broker.queue("q").holder()).isEqualTo(shop.address("q"));
            assertThat(broker.queue("q").spec().arguments()).isEmpty();
            broker.checkpoint();
        }
    }

    @ParameterizedTest
    @CsvSource({"queue, 250", "large queue, 5", "large exchange, 5", "large binding, 5", "nested binding, 5",
        "long pattern, 25"})
    @ExceedsLimit("Topology")
    void shouldRefuseOnlyTheFloodingConnectionAndRecoverWhatWasAccepted(String kind, int attempts) {
        broker.engine.topologyMemory().capacity(LIMIT);
        client.declaresDurable("q", Map.of());
        for (int i = 0; i < attempts; i++) {
            declare(kind, "n" + i);
        }

        assertThat(declare(kind, "last").error()).isInstanceOfSatisfying(BrokerError.Overloaded.class,
                error -> assertThat(error.resource()).isEqualTo(Resource.TOPOLOGY_MEMORY));
        broker.assertBystanderProceeds();
        broker.connectNamed(1, "bystander").declaresDurable("bystander", Map.of());
        long accepted = used();
        assertThat(accepted).isBetween(LIMIT / 2, LIMIT);

        broker = broker.crashAndReopen();
        assertThat(usedByGuest()).isEqualTo(accepted);
        broker = broker.stopAndReopen();
        broker.engine.topologyMemory().capacity(1);
        client = broker.connect(0);
        declare(kind, "n0").result();
        assertThat(declare(kind, "last").error()).isInstanceOf(BrokerError.Overloaded.class);
        assertThat(usedByGuest()).isEqualTo(accepted);
    }

    @Test
    void shouldReleaseEverythingThatADeletionCascadesTo() {
        client.<QueueStatus>asks(
                reply -> client.client.topology().declareQueue(new QueueSpec("q", false, true, false, LARGE), reply))
                .result();
        declare("large exchange", "auto-delete").result();
        bind("auto-delete", "a.*.#", LARGE).result();
        bind("amq.headers", "", Map.of("n", 1)).result();
        client.<Void>asks(reply -> client.client.topology()
                .unbind(new BindingSpec("amq.headers", "q", false, "", Map.of("n", 1.0)), reply)).result();
        assertThat(used()).isPositive();

        client.closes();

        assertThat(used()).isZero();
    }
}
