package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static io.sluicemq.broker.settings.AddressConfigKeys.AUTO_DELETE_DELAY;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The address setting {@code auto-delete-delay}. */
class AutoDeleteDelayTest {

    private final JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private final TestClient client = broker.connect(0);
    private Queue queue;

    @BeforeEach
    void configure() {
        client.declaresDurable("auto", Map.of(QueueSpec.AUTO_CREATED, true));
        client.declaresDurable("declared", Map.of());
        queue = broker.queue("auto");
        broker.engine.addressSettings(
                new AddressSettings(List.of(AddressRule.of("#").with(AUTO_DELETE_DELAY, Duration.ofSeconds(1)))));
        broker.settle();
    }

    @Test
    void shouldDeleteOnlyAnAutomaticallyCreatedQueue() {
        broker.advanceMillis(999);
        assertThat(queue.isRemoved()).isFalse();
        broker.advanceMillis(1);
        assertThat(queue.isRemoved()).isTrue();
        assertThat(broker.queue("declared").isRemoved()).isFalse();
    }

    @Test
    void shouldKeepAQueueUntilItHasBeenEmptyForTheWholeDelay() {
        client.publishesConfirmed(persistent("auto", "kept")).result();
        broker.advanceMillis(5_500);
        client.settles(client.gets("auto"), Delivery.Outcome.ACCEPTED).result();
        broker.advanceMillis(999);
        assertThat(queue.isRemoved()).isFalse();
        broker.advanceMillis(1_001);
        assertThat(queue.isRemoved()).isTrue();
    }

    @Test
    void shouldKeepAQueueWithAConsumer() {
        client.consumes("auto", 0);
        broker.advanceMillis(5_000);
        assertThat(queue.isRemoved()).isFalse();
    }

    @Test
    void shouldRejectACommitWhoseQueueWasDeleted() {
        BrokerSession.Transaction transaction = client.client.beginTransaction();
        client.does(() -> {
            transaction.publish(persistent("auto", "late"));
            transaction.publish(persistent("declared", "late"));
        });
        broker.advanceMillis(1_000);

        RecordingCallback<Void> commit = client.asks(transaction::commit);

        assertThat(commit.error()).isInstanceOf(BrokerError.NotFound.class);
        assertThat(client.depth("declared")).isZero();
    }
}
