package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.JournalState;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A broker works with the data of one that had larger segments. */
class SmallerJournalTest {

    private static final int OLD_SEGMENT_BYTES = 1 << 20;
    private static final int SEGMENT_BYTES = 32 << 10;
    private static final String BODY = "x".repeat(3_000);
    private static final JournalOptions OPTIONS = JournaledTestBroker.SMALL.withCompaction(0.25, 1 << 30);

    /** A limit of 0 is none. The last two rows instead have a disk that only just holds the old segments. */
    @ParameterizedTest
    @CsvSource({"2048, 1, 0", "1024, 1, 0", "128, 1, 0", "512, 1, 300", "1024, 100, 0", "0, 1, 0", "0, 100, 200"})
    void shouldAcceptMessagesAfterTheLimitHasFallen(int maxKibibytes, int kept, int consumed) {
        JournaledTestBroker broker =
                JournaledTestBroker.open(new JournaledTestBroker.Setup(2, OPTIONS.withSegmentBytes(OLD_SEGMENT_BYTES)));
        TestClient client = broker.connect(0);
        client.declaresDurable("kept", Map.of());
        client.declaresDurable("flowing", Map.of());
        for (int i = 0; i < kept; i++) {
            client.publishesConfirmed(persistent("kept", BODY)).result();
        }
        pass(broker, consumed);
        if (maxKibibytes == 0) {
            broker.disk.setCapacityBytes(broker.disk.usedBytes() + SEGMENT_BYTES);
        }

        broker = broker.stopAndReopen(new JournaledTestBroker.Setup(2,
                OPTIONS.withSegmentBytes(SEGMENT_BYTES).withMaxBytes((long) maxKibibytes << 10)));
        broker.advanceMillis(2_000);

        assertThat(broker.log().state().kind()).isEqualTo(JournalState.Kind.OPEN);
        broker = broker.crashAndReopen();
        assertThat(broker.connect(0).depth("kept")).isEqualTo(kept);
        pass(broker, 2 * OLD_SEGMENT_BYTES / BODY.length());
        assertThat(TestBroker.text(broker.crashAndReopen().connect(0).gets("kept"))).isEqualTo(BODY);
    }

    private static void pass(JournaledTestBroker broker, int messages) {
        TestClient client = broker.connect(1);
        for (int i = 0; i < messages; i++) {
            var confirm = client.publishesConfirmed(persistent("flowing", BODY));
            for (int waited = 0; !confirm.done && waited < 2_000; waited += 50) {
                broker.advanceMillis(50);
            }
            confirm.result();
            client.settles(client.gets("flowing"), Delivery.Outcome.ACCEPTED).result();
        }
    }
}
