package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.engine.TestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A message with one target moves although the disk is at its shares, and makes no room for producers. */
@Tag("full")
class MoveOnFullDiskTest {

    private static final String BODY = "x".repeat(3000);

    private final JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2,
            JournaledTestBroker.SMALL.withSegmentBytes(32 << 10).withCompaction(0.25, 1 << 30))
            .withHosts(List.of("/", "b")).withMemory(2 << 20));
    private final TestClient worker = broker.connect(0);

    MoveOnFullDiskTest() {
        broker.disk.setCapacityBytes(4 << 20);
        broker.advanceMillis(500);
    }

    private static Map<String, Object> to(String queue, int ttlMillis) {
        return Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue, "x-message-ttl", ttlMillis);
    }

    /** Publishes to the queues in turn until the broker blocks the producer, and returns the number of messages. */
    private int fill(TestClient producer, List<String> queues, boolean durable) {
        int count = 0;
        while (producer.lowCalls == producer.recoveredCalls) {
            producer.publishes(message("", queues.get(count++ % queues.size()), BODY, durable, 0, Message.NO_TTL));
            broker.advanceMillis(2);
            for (int i = 0; i < 100 && producer.lowCalls > producer.recoveredCalls; i++) {
                broker.advanceMillis(100);
            }
            assertThat(count).isLessThan(3000);
        }
        return count;
    }

    private String waits() {
        return IntStream.range(0, 2).mapToObj(i -> worker.producers().host().queueHost(i).admission().waits()).toList()
                .toString();
    }

    @ParameterizedTest
    @CsvSource({"true, 0", "true, 1", "false, 0"})
    void shouldDrainFullQueuesWhoseJobsAreEachRetriedOnce(boolean durable, int otherTenants) {
        List<String> queues = IntStream.range(0, 20).mapToObj(i -> "work" + i).toList();
        for (String queue : queues) {
            worker.declaresDurable(queue, to(queue + ".retry", Integer.MAX_VALUE));
            worker.declaresDurable(queue + ".retry", to(queue, 1000));
        }
        int jobs = fill(broker.connect(1), queues, durable);
        for (String host : List.of("b").subList(0, otherTenants)) {
            TestClient tenant = broker.connect(1, host);
            tenant.declaresDurable("backlog", Map.of());
            fill(tenant, List.of("backlog"), true);
        }

        int completed = 0;
        for (int round = 0; round < 300 && completed < jobs; round++) {
            for (String queue : queues) {
                if (worker.gets(queue) instanceof Delivery job) {
                    boolean retried = !job.message().deaths().isEmpty();
                    completed += retried ? 1 : 0;
                    worker.settles(job, retried ? Delivery.Outcome.ACCEPTED : Delivery.Outcome.REJECTED);
                }
            }
            broker.advanceMillis(200);
        }

        assertThat(completed).as(waits()).isEqualTo(jobs);
    }

    @ParameterizedTest
    @ValueSource(strings = {"guest", "another"})
    void shouldBlockOnlyTheProducersOfASourceThatKeepsMovingMessagesIntoAFullQueue(String user) {
        TestClient producer = broker.connect(1, UserPrincipal.named(user, UserAccess.ALL));
        worker.declaresDurable("dead", Map.of());
        worker.declaresDurable("own", Map.of());
        producer.declaresDurable("q", to("dead", 0));

        int messages = fill(producer, List.of("q"), true);

        assertThat(worker.depth("dead")).as(waits()).isEqualTo(messages);
        worker.publishesConfirmed(persistent("", "own", "m")).result();
        assertThat(worker.lowCalls).isZero();
        assertThat(broker.verdict().incidentsOf("/", "q")).extracting(each -> each.name()).containsExactly("dead");

        worker.<Long>asks(reply -> worker.client.topology().purgeQueue("dead", reply)).result();
        broker.advanceMillis(1000);
        assertThat(producer.recoveredCalls).isEqualTo(producer.lowCalls);
    }

    @Test
    void shouldDeleteATemporarySubscriptionThatKeepsMovingMessagesIntoAFullQueue() {
        worker.declaresDurable("dead", Map.of());
        worker.declares("subscription", Map.of("x-expires", Integer.MAX_VALUE, "x-message-ttl", 0,
                "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead"));
        worker.binds("amq.fanout", "subscription");
        TestClient producer = broker.connect(1);

        for (int i = 0; i < 1200; i++) {
            producer.publishes(persistent("amq.fanout", "", BODY));
            broker.advanceMillis(2);
            for (int wait = 0; wait < 100 && producer.lowCalls > producer.recoveredCalls; wait++) {
                broker.advanceMillis(100);
            }
            assertThat(producer.recoveredCalls).isEqualTo(producer.lowCalls);
        }

        assertThat(broker.queues()).noneMatch(queue -> queue.name().equals("subscription"));
    }

    @Test
    void shouldLetAnOperatorMoveButNotCopyMessagesIntoAQueueAtItsShare() {
        List.of("dead", "work").forEach(queue -> worker.declaresDurable(queue, Map.of()));
        IntStream.range(0, 20).forEach(_ -> worker.publishes(persistent("", "dead", BODY)));
        int jobs = fill(broker.connect(1), List.of("work"), true);
        AdminCaller operator = new AdminCaller(UserPrincipal.named("guest", UserAccess.ALL), "test");

        for (MessageAction.Kind kind : List.of(MessageAction.Kind.COPY, MessageAction.Kind.MOVE)) {
            var status = broker.engine.operations(null).apply(operator, "/", "dead", MessageSelection.ALL,
                    MessageAction.toQueue(kind, "work"));
            broker.advanceMillis(1000);
            assertThat(status.isCompletedExceptionally()).isEqualTo(kind == MessageAction.Kind.COPY);
        }

        assertThat(worker.depth("work")).isEqualTo(jobs + 20);
    }
}
