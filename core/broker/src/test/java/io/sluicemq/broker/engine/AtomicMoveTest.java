package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A crash directly after the record that adds a message to its target does not leave it in its source too. */
class AtomicMoveTest {
    private static final String TEXT = "the moved message";

    private final JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2)
            .withAddressSettings(new AddressSettings(List.of(AddressRule.of("target")
                    .with(AddressConfigKeys.MAX_SIZE_MESSAGES, 1L)
                    .with(AddressConfigKeys.ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK)))));
    private final TestClient client = broker.connect(0);

    @Test
    void shouldMoveADeferredMessageOnce() {
        client.declaresDurable("target", Map.of());
        client.does(() -> client.client.producers().deferBlockedPublishes(Duration.ofMillis(10)));
        client.publishes(TestBroker.message("", "target", "transient"));
        var confirm = client.publishesConfirmed(persistent("target", TEXT).publisherId(7));
        broker.advanceMillis(100);
        confirm.result();

        client.settles(client.gets("target"), Delivery.Outcome.ACCEPTED);

        assertThat(broker.counters().removals())
                .isEqualTo(Map.of(RemovalReason.ACKNOWLEDGED, 1L, RemovalReason.MOVED, 1L));
        Delivery moved = client.gets("target");
        assertThat(moved.message().publisherId()).as("no-local still applies").isEqualTo(7);
        client.settles(moved, Delivery.Outcome.RELEASED);

        assertOneCopyAfterACrash();
    }

    @Test
    void shouldMoveADeadLetterOnce() {
        client.declaresDurable("target", Map.of());
        client.declaresDurable("source", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "target"));
        client.publishes(persistent("source", TEXT));

        client.settles(client.gets("source"), Delivery.Outcome.REJECTED);

        assertOneCopyAfterACrash();
    }

    private void assertOneCopyAfterACrash() {
        assertThat(client.depth("target")).isOne();
        for (var file : broker.disk.list()) {
            byte[] content = broker.disk.content(file.name());
            int at = new String(content, ISO_8859_1).lastIndexOf(TEXT);
            if (at >= 0) {
                Arrays.fill(content, at + TEXT.length(), content.length, (byte) 0);
                broker.disk.put(file.name(), content);
            }
        }
        JournaledTestBroker recovered = broker.crashAndReopen();

        assertThat(recovered.retainedRecords()).isOne();
        assertThat(TestBroker.text(recovered.connect(0).gets("target"))).isEqualTo(TEXT);
    }
}
