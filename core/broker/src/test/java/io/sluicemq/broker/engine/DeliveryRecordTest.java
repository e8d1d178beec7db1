package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** After a recovery, exactly the messages that a client may have received are marked as redelivered. */
class DeliveryRecordTest {

    private static final int PREFETCH = 40;

    private JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private TestBroker.TestClient client;

    private void start(int backlog, Map<String, Object> arguments) {
        broker.disk.setReplicated();
        client = broker.connect(0);
        client.declaresDurable("q", arguments);
        for (int i = 0; i < backlog; i++) {
            client.publishes(TestBroker.persistent("", "q", Integer.toString(i)));
        }
    }

    private List<Delivery> recover(boolean fromCheckpoint) {
        JournaledTestBroker next = fromCheckpoint ? broker.stopAndReopen() : broker.crashAndReopen();
        return next.connect(0).consumes("q", 0).deliveries;
    }

    private static List<String> redelivered(List<Delivery> deliveries) {
        return deliveries.stream().filter(Delivery::redelivered).map(TestBroker::text).toList();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldNotMarkTheMessagesThatADeliveryHasOvertaken(boolean fromCheckpoint) {
        start(10, Map.of("x-max-priority", 5));
        client.publishes(TestBroker.message("", "q", "urgent", true, 5, Message.NO_TTL));
        client.gets("q");

        assertThat(redelivered(recover(fromCheckpoint))).containsExactly("urgent");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldRecoverTheEffectOfEachReturn(boolean fromCheckpoint) {
        start(5, Map.of());
        List<Delivery> taken = List.of(client.gets("q"), client.gets("q"), client.gets("q"), client.gets("q"));
        client.does(() -> taken.get(0).settle(Outcome.RELEASED));
        client.does(() -> taken.get(1).settle(Outcome.RETURNED));
        client.does(() -> taken.get(2).settle(Outcome.REQUEUED));
        broker.engine.beginStop();
        client.does(() -> taken.get(3).settle(Outcome.REQUEUED));
        // A later delivery that is not received does not withdraw an earlier one.
        client.settlesAll(List.of(client.gets("q"), client.gets("q"), client.gets("q")), Outcome.RELEASED);

        List<Delivery> recovered = recover(fromCheckpoint);

        assertThat(redelivered(recovered)).containsExactly("2", "3");
        assertThat(recovered).extracting(Delivery::acquiredBefore).containsExactly(false, true, true, true, false);
        assertThat(recovered).extracting(Delivery::deliveryCount).containsExactly(0, 0, 1, 0, 0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldMarkAReleasedMessageThatWasDeliveredAgain(boolean fromCheckpoint) {
        start(2, Map.of());
        client.settlesAll(List.of(client.gets("q"), client.gets("q")), Outcome.RETURNED);
        broker = broker.stopAndReopen();
        broker.connect(0).gets("q");

        assertThat(redelivered(recover(fromCheckpoint))).containsExactly("0");
    }

    @ParameterizedTest
    @CsvSource({"true, false, 8", "false, false, 1", "true, true, 1"})
    void shouldGrowTheWindowOnlyIfTheConsumerKeepsUpAndAcknowledges(boolean keepsUp, boolean settled, long mebibytes) {
        start(0, Map.of());
        for (int i = 0; i < 2_500; i++) {
            client.publishes(TestBroker.persistent("", "q", "x".repeat(10_000)));
        }
        TestBroker.TestConsumer consumer =
                client.consumes(new ConsumerSpec("q", "tag", settled, false, false, 0, false, 0, Map.of()));
        long bytesEach = consumer.deliveries.getFirst().windowBytes();
        int written = 0;
        for (int commit = 0; commit < 4; commit++) {
            int count = (consumer.deliveries.size() - written) / (keepsUp ? 1 : 2);
            client.does(() -> consumer.port.written(count * bytesEach));
            written += count;
        }

        long window = mebibytes << 20;
        assertThat((consumer.deliveries.size() - written) * bytesEach).isBetween(window, window + bytesEach);
    }

    @Test
    void shouldMarkOnlyThePrefetchOfAConsumerThatWaitsForEachCommit() {
        start(12 * PREFETCH, Map.of());
        broker.pauseDisk();
        TestBroker.TestConsumer consumer = client.consumes("q", PREFETCH);
        broker.resumeDisk();
        for (int sent = PREFETCH; sent <= 3 * PREFETCH; sent += PREFETCH) {
            broker.pauseDisk();
            List<Delivery> received = List.copyOf(consumer.deliveries.subList(sent - PREFETCH, sent));
            client.does(() -> received.forEach(delivery -> delivery.settle(Outcome.ACCEPTED)));
            assertThat(consumer.deliveries).hasSize(sent);
            broker.resumeDisk();
        }

        assertThat(redelivered(recover(false))).isEqualTo(consumer.texts().subList(3 * PREFETCH, 4 * PREFETCH));
    }
}
