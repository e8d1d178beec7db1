package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaSession;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A consumer drains a replicated backlog. The disk is paused, so records commit only when the test says so. */
class DeliveryLookaheadTest {
    private static final int PREFETCH = 40;
    private static final int BACKLOG = 12 * PREFETCH;

    private final JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private TestBroker.TestClient client;
    private TestBroker.TestConsumer consumer;
    private int settled;

    private void start(int loop, int backlog) {
        broker.disk.setReplicated();
        client = broker.connect(loop);
        client.declaresDurable("q", Map.of());
        publish(0, backlog);
        broker.pauseDisk();
        consumer = client.consumes("q", PREFETCH);
        commit();
    }

    private void publish(int from, int to) {
        for (int i = from; i < to; i++) {
            client.publishes(TestBroker.persistent("", "q", "%04d".formatted(i)));
        }
    }

    private void commit() {
        broker.resumeDisk();
        broker.pauseDisk();
    }

    /** Settles everything that has arrived, and returns the number of deliveries that follow without a commit. */
    private int settle(Delivery.Outcome outcome) {
        List<Delivery> received = List.copyOf(consumer.deliveries.subList(settled, consumer.deliveries.size()));
        settled += received.size();
        client.does(() -> received.forEach(delivery -> delivery.settle(outcome)));
        return consumer.deliveries.size() - settled;
    }

    private int acknowledge() {
        return settle(Delivery.Outcome.ACCEPTED);
    }

    private void startLookahead(int loop, int backlog) {
        start(loop, backlog);
        assertThat(acknowledge()).isZero();
        commit();
    }

    private List<Delivery> failOver() {
        JournaledTestBroker next = broker.crashAndReopen();
        return next.connect(0).consumes("q", 0).deliveries;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldDeliverThreeWindowsWithoutACommitAndMarkThemAfterAFailover(int loop) {
        startLookahead(loop, BACKLOG);

        assertThat(List.of(acknowledge(), acknowledge(), acknowledge(), acknowledge()))
                .containsExactly(PREFETCH, PREFETCH, PREFETCH, 0);

        assertThat(consumer.texts()).isSorted();
        assertThat(failOver().stream().filter(Delivery::redelivered).map(TestBroker::text))
                .containsExactlyElementsOf(consumer.texts().subList(PREFETCH, 5 * PREFETCH));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6})
    void shouldKeepAndMarkEveryUnacknowledgedDeliveryWhateverIsCommitted(int seed) {
        var random = new SplittableRandom(seed);
        int published = 4 * PREFETCH;
        startLookahead(seed % 2, published);
        for (int step = 0; step < 4 * seed; step++) {
            switch (random.nextInt(5)) {
                case 0 -> {
                    publish(published, published + PREFETCH);
                    published += PREFETCH;
                }
                case 1 -> broker.stepWriter();
                case 2 -> commit();
                default -> acknowledge();
            }
        }

        List<Delivery> recovered = failOver();

        assertThat(recovered.stream().filter(Delivery::redelivered).map(TestBroker::text))
                .containsAll(consumer.texts().subList(settled, consumer.deliveries.size()));
        assertThat(recovered.stream().filter(delivery -> !delivery.redelivered()).map(TestBroker::text))
                .noneMatch(consumer.texts()::contains);
    }

    @Test
    void shouldRecordNothingInAdvanceForASlowConsumer() {
        start(0, BACKLOG);
        for (int i = 0; i < 3; i++) {
            broker.advanceMillis(10);
            assertThat(acknowledge()).isZero();
            commit();
        }

        assertThat(failOver().stream().filter(Delivery::redelivered)).hasSize(PREFETCH);
    }

    @Test
    void shouldHoldAndNotMarkMessagesThatArriveAfterTheRecord() {
        startLookahead(0, 2 * PREFETCH + 5);
        publish(2 * PREFETCH + 5, 3 * PREFETCH);
        commit();

        assertThat(acknowledge()).isEqualTo(5);
        assertThat(failOver().stream().filter(Delivery::redelivered)).hasSize(PREFETCH + 5);
    }

    @Test
    void shouldHoldAnEarlierRecordWhoseTransactionCommitsLater() {
        XaId xid = XaId.parse("1-aa-01");
        broker.disk.setReplicated();
        TestBroker.TestClient producer = broker.connect(0);
        producer.declaresDurable("q", Map.of());
        XaSession xa = producer.client.openXa();
        producer.does(() -> xa.start(xid, XaSession.StartMode.NEW, 0, _ -> {}));
        producer.does(() -> xa.publish(xid, TestBroker.persistent("", "q", "prepared")));
        producer.does(() -> xa.end(xid, XaSession.EndMode.SUCCESS, _ -> {}));
        producer.does(() -> xa.prepare(xid, _ -> {}));
        startLookahead(0, 2 * PREFETCH + 5);
        producer.does(() -> xa.commit(xid, false, _ -> {}));

        assertThat(acknowledge()).isEqualTo(5);
        commit();
        assertThat(consumer.texts()).endsWith("prepared");
    }

    @Test
    void shouldHoldARequeuedMessageUntilItsFailureIsRecorded() {
        startLookahead(0, BACKLOG);

        assertThat(settle(Delivery.Outcome.REQUEUED)).isZero();
    }

    @Test
    void shouldStopWhenTheLeaderHasBeenCutOffForHalfASecond() {
        startLookahead(0, BACKLOG);
        broker.advanceMillis(500);

        assertThat(acknowledge()).isZero();
    }
}
