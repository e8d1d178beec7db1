package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.MetricsSnapshot.QueueMetrics;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** The ages and stalls on which the alerts for queues depend. */
class QueueMetricsTest {

    private JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1));
    private TestClient client = broker.connect(0);

    private List<QueueMetrics> scrapeAfter(int seconds) {
        broker.loops.advance(TimeUnit.SECONDS.toNanos(seconds));
        broker.settle();
        var metrics = broker.engine.operations(_ -> null).metrics();
        broker.settle();
        return metrics.resultNow().queues();
    }

    private void publish(String queue) {
        client.publishesConfirmed(TestBroker.message("", queue, "m", true, 0, Message.NO_TTL)).result();
    }

    private void restart() {
        broker = broker.crashAndReopen();
        client = broker.connect(0);
    }

    @Test
    void shouldReadTheAgesOfRecoveredQueuesOverSeveralScrapes() {
        for (int i = 0; i < 200; i++) {
            client.declaresDurable("q" + i, Map.of());
            publish("q" + i);
        }
        scrapeAfter(40);
        restart();
        scrapeAfter(0);

        assertThat(scrapeAfter(0)).filteredOn(each -> each.oldestMillis() >= 0).hasSizeBetween(1, 128);
        assertThat(scrapeAfter(0)).hasSize(200).allMatch(each -> each.oldestMillis() >= 40_000);
    }

    @Test
    void shouldReportAnAgeAlthoughThePagedHeadKeepsChanging() {
        client.declaresDurable("q", Map.of("x-max-length", 5));
        for (int i = 0; i < 5; i++) {
            publish("q");
        }
        restart();
        scrapeAfter(40);

        for (int i = 0; i < 4; i++) {
            publish("q");
            assertThat(scrapeAfter(1).getFirst().oldestMillis()).isGreaterThan(40_000);
        }
        client.consumes("q", 10);
        assertThat(scrapeAfter(1).getFirst().oldestMillis()).isEqualTo(-1);
    }

    @Test
    void shouldReportNoAgeForAQueueThatKeepsItsMessages() {
        client.declaresDurable("q", Map.of("x-non-destructive", true));
        publish("q");

        assertThat(scrapeAfter(40).getFirst().oldestMillis()).isEqualTo(-1);
    }

    @Test
    void shouldMeasureAStallFromTheFirstHeldMessageToTheNextAcknowledgement() {
        client.declaresDurable("q", Map.of());
        TestConsumer consumer = client.consumes("q", 10);
        scrapeAfter(0);
        assertThat(scrapeAfter(60).getFirst().stalledNanos()).as("idle").isZero();
        publish("q");
        assertThat(scrapeAfter(0).getFirst().stalledNanos()).isZero();
        publish("q");
        assertThat(scrapeAfter(30).getFirst().stalledNanos()).isEqualTo(TimeUnit.SECONDS.toNanos(30));

        client.does(() -> {
            consumer.deliveries.removeFirst().settle(Outcome.ACCEPTED);
        });
        assertThat(scrapeAfter(30).getFirst().stalledNanos()).isZero();
    }
}
