package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A step of the wall clock neither shortens nor extends a time to live or a delay. */
class ClockStepTest {
    private static final long HOUR = 3_600_000;

    private JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private TestClient client = broker.connect(0);

    ClockStepTest() {
        client.declaresDurable("q", Map.of("x-message-ttl", 3000));
    }

    private void publish() {
        client.publishesConfirmed(TestBroker.persistent("", "q", "m")).result();
    }

    private void use(JournaledTestBroker restarted) {
        broker = restarted;
        client = broker.connect(0);
    }

    private void assertDepthChangesAfter(long millis, long before, long after) {
        broker.advanceMillis(millis - 10);
        assertThat(client.depth("q")).isEqualTo(before);
        broker.advanceMillis(10);
        assertThat(client.depth("q")).isEqualTo(after);
    }

    @ParameterizedTest
    @CsvSource({"-1, false", "1, false", "-1, true", "1, true"})
    void shouldExpireOldAndNewMessagesOnTime(int hours, boolean restart) {
        publish();
        broker.advanceMillis(1000);
        broker.loops.stepWallClock(hours * HOUR);
        if (restart) {
            use(broker.stopAndReopen());
        }
        publish();
        if (restart) {
            use(broker.crashAndReopen());
        }

        assertDepthChangesAfter(2000, 2, 1);
        assertDepthChangesAfter(1000, 1, 0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldIgnoreAClockThatWasSetBackWhileTheBrokerWasDown(boolean checkpoint) {
        publish();
        if (checkpoint) {
            broker.checkpoint();
        }
        broker.loops.stepWallClock(-HOUR);
        use(broker.crashAndReopen());
        publish();

        assertDepthChangesAfter(3000, 2, 0);
    }

    @Test
    void shouldExpireNewMessagesIfACrashHasLostTheStep() {
        publish();
        broker.loops.stepWallClock(-HOUR);
        publish();
        use(broker.crashAndReopen());
        client.settles(client.gets("q"), Delivery.Outcome.REQUEUED);
        publish();

        assertDepthChangesAfter(3000, 3, 1);
    }

    @ParameterizedTest
    @ValueSource(longs = {-HOUR, HOUR})
    void shouldKeepDelaysAndReportTheExpiryOnTheWallClock(long step) {
        client.publishes(TestBroker.persistent("", "q", "old").notBefore(broker.loops.currentTimeMillis() + 2000));
        broker.loops.stepWallClock(step);
        client.publishes(TestBroker.persistent("", "q", "new").notBefore(broker.loops.currentTimeMillis() + 1000));

        assertDepthChangesAfter(1000, 0, 1);
        assertDepthChangesAfter(1000, 1, 2);
        assertThat(client.gets("q").expiresAtMillis()).isEqualTo(broker.loops.currentTimeMillis() + 2000);
    }
}
