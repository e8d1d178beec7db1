package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.ArrivalAddresses;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.MessageRecord;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ArrivalAddressTest {

    private static final int MESSAGES = 600;
    private static final List<String> TOPICS = List.of("own", "cc", "bcc");

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @Tag("full")
    void shouldKeepTheKeyThatReachedEachQueueThroughPagingAndARestart(boolean persistent) {
        JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1).withMemory(1 << 20));
        TestClient producer = broker.connect(0);
        for (String key : List.of("own", "cc", "bcc", "#")) {
            producer.declaresDurable("q" + key, Map.of());
            producer.<Void>asks(reply -> producer.client.topology()
                    .bind(new BindingSpec("amq.topic", "q" + key, false, key, Map.of()), reply));
        }
        Message sample = TestBroker.persistent("", "", "x".repeat(2000));
        for (int i = 0; i < MESSAGES; i++) {
            producer.publishes(new Message(sample.format(), "amq.topic", "own", List.of("cc"), sample.header(),
                    sample.body(), persistent, 0, Message.NO_TTL, null).hiddenKeys(List.of("bcc")));
        }
        broker = persistent ? broker.stopAndReopen() : broker;

        TestClient consumer = broker.connect(0);
        TOPICS.forEach(topic -> expect(consumer, "q" + topic, topic));
        expect(consumer, "q#", "own");
        assertThat(broker.counters().get(Counter.PAGED_IN)).isGreaterThan(MESSAGES);
    }

    @Test
    void shouldFollowTheQueuesToTheirIdsInAnotherJournal() throws MalformedRecordException {
        Map<Long, String> addresses = Map.of(1L, "common", 2L, "second", 3L, "third", 4L, "common");
        Message message =
                TestBroker.persistent("x", "", "").publisherId(7).arrivals(ArrivalAddresses.of(addresses, null));
        byte[] names = MessageRecord.names(message);
        ByteBuffer record = ByteBuffer.allocate(MessageRecord.length(message, names, 0)).order(ByteOrder.LITTLE_ENDIAN);
        MessageRecord.encode(record, message, names);

        MessageRecord.renumber(record.flip(), id -> 10 - id, id -> id);

        Message moved = MessageRecord.decode(record, _ -> message.format(), _ -> null);
        addresses.forEach((id, address) -> assertThat(moved.arrivalAddress(10 - id)).isEqualTo(address));
    }

    private static void expect(TestClient consumer, String queue, String address) {
        for (int i = 0; i < MESSAGES; i++) {
            Delivery delivery = consumer.gets(queue);
            assertThat(delivery.arrivalAddress()).isEqualTo(address);
            assertThat(delivery.message().routingKey()).isEqualTo("own");
            consumer.settles(delivery, Delivery.Outcome.ACCEPTED);
        }
    }
}
