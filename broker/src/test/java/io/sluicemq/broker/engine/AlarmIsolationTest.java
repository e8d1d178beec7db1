package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.engine.TestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A resource alarm blocks only the producers that need the exhausted resource. */
class AlarmIsolationTest {

    private static final int BUDGET = 1 << 20;

    private final JournaledTestBroker broker =
            JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withMemory(BUDGET));
    private final TestClient producer = broker.connect(0);
    private final TestClient bystander = broker.connect(0);

    @BeforeEach
    void declareQueues() {
        producer.declaresDurable("q", Map.of());
        bystander.declaresDurable("own", Map.of());
    }

    private static boolean isBlocked(TestClient client) {
        return client.lowCalls > client.recoveredCalls;
    }

    private void publishUntilBlocked(TestClient client, int batch, Supplier<Message> messages) {
        for (int round = 0; round < 2_000 && !isBlocked(client); round++) {
            client.does(() -> {
                for (int i = 0; i < batch && !isBlocked(client); i++) {
                    client.client.publish(messages.get(), null);
                }
            });
            broker.advanceMillis(20);
        }
        assertThat(isBlocked(client)).isTrue();
    }

    private void scheduleUntilBlocked(TestClient client, String queue) {
        long tomorrow = client.loop.currentTimeMillis() + TimeUnit.DAYS.toMillis(1);
        publishUntilBlocked(client, 200, () -> persistent("", queue, "m").notBefore(tomorrow));
    }

    private void assertOnlyTheProducerIsBlocked() {
        TestCreditLink link = new TestCreditLink(bystander, "", "own");
        assertThat(link.asks(1, 100)).isEqualTo(1);
        link.sends(message("", "own", "0123456789")).result();
        bystander.settles(bystander.gets("own"), Outcome.ACCEPTED).result();
        broker.advanceMillis(20);
        assertThat(bystander.lowCalls).isZero();
        assertThat(isBlocked(producer)).isTrue();
        assertThat(broker.messageBytes()).isLessThan(BUDGET + BUDGET / 4);
    }

    @Test
    void shouldBlockOnlyTheProducerOfAFanOutWhoseIndexesFillMemory() {
        for (int i = 0; i < 20; i++) {
            producer.declaresDurable("f" + i, Map.of());
            producer.binds("amq.fanout", "f" + i);
        }
        publishUntilBlocked(producer, 20, () -> persistent("amq.fanout", "", "m"));
        assertOnlyTheProducerIsBlocked();
    }

    @Test
    void shouldBlockOnlyTheProducersOfScheduledMessages() {
        scheduleUntilBlocked(producer, "q");
        assertOnlyTheProducerIsBlocked();

        TestCreditLink late = new TestCreditLink(broker.connect(1), "", "q");
        assertThat(late.asks(5, 100)).isZero();
        producer.<Long>asks(reply -> producer.client.purgeQueue("q", reply)).result();
        assertThat(isBlocked(producer)).isFalse();
        assertThat(late.granted).isEqualTo(5);
    }

    @Test
    void shouldUnblockTheProducerOfADrainedOrDeletedQueueWhileTheAlarmLasts() {
        scheduleUntilBlocked(producer, "q");
        TestClient second = broker.connect(1);
        scheduleUntilBlocked(second, "own");
        second.<Long>asks(reply -> second.client.purgeQueue("own", reply)).result();
        broker.advanceMillis(20);
        assertThat(isBlocked(second)).isFalse();

        scheduleUntilBlocked(second, "own");
        second.<Long>asks(reply -> second.client.deleteQueue("own", false, false, reply)).result();
        assertThat(isBlocked(second)).isFalse();
        assertThat(isBlocked(producer)).isTrue();
    }

    @Test
    void shouldBlockAConnectionThatBuffersAndAllProducersAboveTheReserve() {
        producer.does(() -> producer.client.addBufferedBytes(BUDGET + 1));
        assertOnlyTheProducerIsBlocked();

        producer.does(() -> producer.client.addBufferedBytes(BUDGET / 4));
        assertThat(isBlocked(bystander)).isTrue();
        producer.does(() -> producer.client.addBufferedBytes(-BUDGET / 4));
        assertThat(isBlocked(bystander)).isFalse();
    }

    private List<String> holders() {
        var holders = broker.engine.operations(null).resourceHolders();
        broker.settle();
        return holders.join().stream().map(ResourceHolderView::description).toList();
    }

    @Test
    void shouldNameTheLargestHoldersOfMemory() {
        bystander.consumes("own", 0);
        bystander.publishes(message("", "own", "x".repeat(10_240)));
        assertThat(holders()).isEmpty();
        producer.does(() -> producer.client.addBufferedBytes(BUDGET + 1));
        assertThat(holders()).containsExactly(
                "connection test (1 MiB, 1048577 bytes buffered, 0 in transactions)",
                "queue 'own' in vhost '/' (10 KiB, 0 ready, 0 scheduled, 1 unacknowledged, consumers: 1,"
                        + " consumer 'tag' of test holds 1)");
    }

    @Test
    void shouldNameTheLargestQueuesOnAFullDisk() {
        fillDisk();
        assertThat(holders()).singleElement().asString().startsWith("queue 'q'");
    }

    private void fillDisk() {
        broker.disk.setCapacityBytes(broker.disk.usedBytes() + (100 << 10));
        publishUntilBlocked(producer, 1, () -> persistent("", "q", "x".repeat(4_000)));
        assertThat(producer.publishesConfirmed(persistent("", "q", "parked")).done).isFalse();
    }

    @Test
    void shouldAcceptTransientMessagesOnAFullDisk() {
        fillDisk();
        assertOnlyTheProducerIsBlocked();
    }

    @Test
    void shouldBoundTransientMessagesThatAFullDiskCannotPageOut() {
        fillDisk();
        producer.declares("transient", Map.of());
        publishUntilBlocked(broker.connect(1), 5, () -> message("", "transient", "x".repeat(4_000)));
        assertOnlyTheProducerIsBlocked();
    }
}
