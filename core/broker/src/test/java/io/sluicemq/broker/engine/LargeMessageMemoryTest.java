package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The effect of large messages on the memory alarm. None of the messages fits in a record of this journal. */
class LargeMessageMemoryTest {

    private static final int MIB = 1 << 20;
    private static final String LARGE = "x".repeat(7 * MIB + MIB / 4);
    private static final String SMALL = "x".repeat(MIB / 2);

    private final TestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withMemory(10 * MIB));
    private final TestClient client = broker.connect(1);

    @BeforeEach
    void queues() {
        client.declares("small", Map.of());
        client.declares("large", Map.of());
        client.declares("other", Map.of());
    }

    /** Returns the number of small messages published before the alarm. */
    private int smallOnesUntilHeld() {
        int before = client.lowCalls;
        int count = 0;
        while (client.lowCalls == before) {
            client.publishes(message("", "small", SMALL));
            assertThat(++count).isLessThan(100);
        }
        purge("small");
        assertThat(client.recoveredCalls).isEqualTo(client.lowCalls);
        return count;
    }

    private void purge(String queue) {
        client.<Long>asks(reply -> client.client.topology().purgeQueue(queue, reply));
    }

    private TestConsumer consumes(boolean settles) {
        return client.consumes(new ConsumerSpec("large", "tag", settles, false, false, 0, false, 0, Map.of()));
    }

    @Test
    void shouldExemptAnEighthOfTheBudgetForALargeMessage() {
        client.publishes(message("", "large", LARGE));
        assertThat(client.lowCalls).isZero();
        // 7.25 MiB less an eighth of the budget, plus 4 messages of just over 0.5 MiB, exceeds the threshold of 8 MiB.
        assertThat(smallOnesUntilHeld()).isEqualTo(4);
    }

    @Test
    void shouldNotBlockWhileALargeMessageIsUnacked() {
        TestConsumer consumer = consumes(false);
        client.publishes(message("", "large", LARGE));
        assertThat(consumer.deliveries).hasSize(1);
        assertThat(smallOnesUntilHeld()).isEqualTo(4);
    }

    @Test
    void shouldNotBlockWhileAPreSettledLargeMessageIsInFlight() {
        TestConsumer consumer = consumes(true);
        client.publishes(message("", "large", LARGE));
        assertThat(smallOnesUntilHeld()).isEqualTo(4);
        client.does(() -> consumer.port.written(consumer.deliveries.getFirst().windowBytes()));
        assertThat(smallOnesUntilHeld()).isEqualTo(16);
    }

    @Test
    void shouldBlockForTooManyLargeMessages() {
        for (int i = 0; i < 4; i++) {
            assertThat(client.lowCalls).isZero();
            client.publishes(message("", "large", "x".repeat(3 * MIB)));
        }
        assertThat(client.lowCalls).isEqualTo(1);
        purge("large");
        assertThat(client.recoveredCalls).isEqualTo(1);
    }

    @Test
    void shouldNotExemptMessagesOfOneMebibyte() {
        int count = 0;
        while (client.lowCalls == 0) {
            client.publishes(message("", "large", "x".repeat(MIB)));
            count++;
        }
        assertThat(count).isEqualTo(8);
    }

    @Test
    void shouldUnchargeALargeMessageHoweverItIsRemoved() {
        client.publishes(message("", "large", LARGE));
        purge("large");
        assertThat(smallOnesUntilHeld()).as("purged").isEqualTo(16);

        client.binds("amq.fanout", "large");
        client.binds("amq.fanout", "other");
        client.publishes(message("amq.fanout", "", LARGE));
        purge("large");
        assertThat(smallOnesUntilHeld()).as("still in a second queue").isEqualTo(4);
        purge("other");
        assertThat(smallOnesUntilHeld()).as("purged in two queues").isEqualTo(16);

        BrokerSession.Transaction[] work = new BrokerSession.Transaction[1];
        client.does(() -> {
            work[0] = client.client.beginTransaction();
            work[0].publish(message("", "large", LARGE));
        });
        assertThat(smallOnesUntilHeld()).as("in a transaction").isEqualTo(4);
        client.<Void>asks(reply -> work[0].commit(reply)).result();
        assertThat(smallOnesUntilHeld()).as("committed").isEqualTo(4);
        TestConsumer consumer = consumes(false);
        consumer.settles(0, Delivery.Outcome.ACCEPTED);
        assertThat(smallOnesUntilHeld()).as("accepted").isEqualTo(16);

        client.does(() -> consumer.port.written(consumer.deliveries.getFirst().windowBytes()));
        client.publishes(message("", "large", LARGE));
        consumer.settles(1, Delivery.Outcome.REJECTED);
        assertThat(smallOnesUntilHeld()).as("rejected").isEqualTo(16);

        client.does(() -> work[0].publish(message("", "other", LARGE)));
        client.does(work[0]::rollback);
        assertThat(smallOnesUntilHeld()).as("rolled back").isEqualTo(16);
        assertThat(broker.counters().messageBytes()).isZero();
    }
}
