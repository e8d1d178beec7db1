package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.MetricsSnapshot;
import io.sluicemq.api.admin.MetricsSnapshot.AddressMetrics;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Metrics collection on manually driven loops. */
class MetricsCollectorTest {

    private static final int SIZE = TestBroker.message("", "q", "x").sizeBytes();

    private TestBroker broker = new TestBroker(2);

    private MetricsSnapshot measures(BrokerAdmin operations) {
        CompletableFuture<MetricsSnapshot> measures = operations.metrics();
        broker.settle();
        assertThat(measures).isDone();
        return measures.join();
    }

    private MetricsSnapshot measures() {
        return measures(broker.engine.operations(publication -> null));
    }

    private void limit(String queue, long bytes) {
        broker.engine.addressSettings(new AddressSettings(
                List.of(AddressRule.of(queue)
                        .with(MAX_SIZE_BYTES, bytes)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));
        broker.settle();
    }

    @Test
    void shouldLimitQueuesSampledPerIteration() {
        broker = new TestBroker(1);
        TestClient client = broker.connect(0);
        int queues = 4 * 256 + 1;
        for (int i = 0; i < queues; i++) {
            client.declares("q" + i, Map.of());
        }
        CompletableFuture<MetricsSnapshot> measures = broker.engine.operations(publication -> null).metrics();
        int turns = 0;
        while (broker.loops.get(0).isReady()) {
            broker.loops.get(0).runIteration();
            turns++;
        }

        assertThat(turns).isGreaterThanOrEqualTo(5);
        assertThat(measures.join().queues()).hasSize(queues);
        assertThat(measures.join().addresses()).as("no address has a limit").isEmpty();
    }

    @Test
    void shouldReportAddressUsageCreditAndBlockedTime() {
        TestClient first = broker.connect(0);
        TestClient second = broker.connect(1);
        first.declares("q", Map.of());
        limit("q", 10L * SIZE);
        TestCreditLink link = new TestCreditLink(second, "", "q");
        assertThat(link.asks(4, SIZE)).isEqualTo(4);
        for (int i = 0; i < 6; i++) {
            first.publishes(TestBroker.message("", "q", "x"));
        }

        assertThat(measures().counters().get(Counter.PRODUCERS_BLOCKED)).isZero();
        AddressMetrics before = measures().addresses().getFirst();
        assertThat(before.creditBytes()).isEqualTo(4L * SIZE);
        assertThat(before.creditMessages()).isEqualTo(4);
        assertThat(before.usedBytes()).isEqualTo(10L * SIZE);
        assertThat(before.blockedProducers()).isZero();

        for (int i = 0; i < 4; i++) {
            link.sends(TestBroker.message("", "q", "x"));
        }
        var waiting = first.publishesConfirmed(TestBroker.message("", "q", "x"));
        broker.loops.advance(TimeUnit.SECONDS.toNanos(7));
        MetricsSnapshot held = measures();
        assertThat(held.counters().get(Counter.PRODUCERS_BLOCKED)).isEqualTo(1);
        assertThat(held.counters().get(Counter.PRODUCER_BLOCKS)).isEqualTo(1);
        assertThat(held.counters().get(Counter.CONFIRMS_OUTSTANDING)).isEqualTo(1);
        assertThat(held.addresses().getFirst().blockedProducers()).isEqualTo(1);
        assertThat(held.addresses().getFirst().blockedMillis()).isEqualTo(7_000);
        assertThat(held.creditProducers()).isEqualTo(1);

        first.closes();
        broker.settle();
        MetricsSnapshot after = measures();
        assertThat(waiting).isNotNull();
        assertThat(after.counters().get(Counter.PRODUCERS_BLOCKED)).isZero();
        assertThat(after.blockedNanos().count()).isEqualTo(1);
        assertThat(after.blockedNanos().sum()).isEqualTo(TimeUnit.SECONDS.toNanos(7));
        assertThat(after.counters().get(Counter.CONFIRMS_OUTSTANDING)).isZero();
        assertThat(after.counters().get(Counter.CONFIRMS_REJECTED)).isEqualTo(1);
    }

    @Test
    void shouldRespondAfterEveryLoopHasResponded() {
        CompletableFuture<Void> answering = broker.engine.operations(publication -> null).pingLoops();
        broker.loops.get(0).runIteration();
        assertThat(answering).isNotDone();
        broker.loops.get(1).runIteration();
        assertThat(answering).isCompleted();
    }
}
