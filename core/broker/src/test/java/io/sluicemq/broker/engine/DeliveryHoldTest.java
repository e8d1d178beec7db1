package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** With a replicated journal, a paused disk stands for a leader that cannot reach a majority. */
class DeliveryHoldTest {
    private final JournaledTestBroker broker = JournaledTestBroker.fresh(2);

    private TestBroker.TestClient connect(int loop) {
        broker.disk.setReplicated();
        TestBroker.TestClient client = broker.connect(loop);
        client.declaresDurable("q", Map.of());
        broker.pauseDisk();
        return client;
    }

    @ParameterizedTest
    @CsvSource({"0, false, false", "1, false, false", "0, true, false", "1, true, true"})
    void shouldKeepLaterEventsBehindAHeldDelivery(int loop, boolean settled, boolean browse) {
        TestBroker.TestClient client = connect(loop);
        var consumer = client.consumes(new ConsumerSpec(
                "q", "tag", settled, false, false, 0, ConsumerSpec.CreditMode.LIMIT, 0, browse, null, Map.of()));
        client.does(() -> consumer.port.limit(5));
        client.publishes(TestBroker.persistent("", "q", "persistent"));
        client.publishes(TestBroker.message("", "q", "transient"));
        var drained = client.<Void>asks(consumer.port::drain);
        var cancelled = client.<Void>asks(consumer.port::cancel);
        consumer.onDelivery = (_, _) -> assertThat(drained.done || cancelled.done).isFalse();
        assertThat(consumer.texts()).isEmpty();

        broker.resumeDisk();

        assertThat(consumer.texts()).containsExactly("persistent", "transient");
        assertThat(drained.done && cancelled.done).isTrue();
    }

    @Test
    void shouldNotHoldTransientMessages() {
        TestBroker.TestClient client = connect(0);
        var consumer = client.consumes("q", 0);

        client.publishes(TestBroker.message("", "q", "transient"));

        assertThat(consumer.texts()).containsExactly("transient");
    }

    @Test
    void shouldHoldAGetOfACommittedMessageUntilItsDeliveryIsRecorded() {
        TestBroker.TestClient client = connect(1);
        client.publishes(TestBroker.persistent("", "q", "one"));
        broker.resumeDisk();
        broker.pauseDisk();

        var get = client.<Delivery>asks(reply -> client.client.consumers().get("q", false, reply));

        assertThat(get.done).isFalse();
        broker.resumeDisk();
        assertThat(TestBroker.text(get.result())).isEqualTo("one");
    }

    @Test
    void shouldReportTheQueueDeletionAfterHeldDeliveries() {
        TestBroker.TestClient client = connect(0);
        var consumer = client.consumes("q", 0);
        client.publishes(TestBroker.persistent("", "q", "one"));

        client.<Long>asks(reply -> client.client.topology().deleteQueue("q", false, false, reply));
        broker.resumeDisk();

        assertThat(consumer.texts()).containsExactly("one");
        assertThat(consumer.cancelledFor).contains("deleted");
    }
}
