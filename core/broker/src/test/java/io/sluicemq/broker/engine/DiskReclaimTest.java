package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.store.JournalSpace;
import io.sluicemq.store.SegmentPin;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Free space is writable only after checkpoints or compaction, and no other holder must have to wait for those. */
@Tag("full")
class DiskReclaimTest {

    private static final int CAPACITY_BYTES = 2 << 20;
    private static final int FREE_LIMIT_BYTES = 1 << 20;
    private static final int SUBSCRIBERS = 8;
    private static final String BODY = "x".repeat(3000);

    private final JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1,
            JournaledTestBroker.SMALL.withSegmentBytes(32 << 10).withDiskFreeLimitBytes(FREE_LIMIT_BYTES)
                    .withReads(1, 64, 1 << 20, 16 << 10).withCompaction(0.25, 1 << 30))
            .withHosts(List.of("/", "other")).withMemory(1 << 20));
    private final TestClient user = broker.connect(0);
    private final TestClient bystander = broker.connect(0, "other");

    private void subscribe() {
        user.<Void>asks(reply -> user.client.topology()
                .declareExchange(new ExchangeSpec("topic", "fanout", true, false, false, Map.of()), reply)).result();
        for (int i = 0; i < SUBSCRIBERS; i++) {
            user.declaresDurable("dead" + i, Map.of());
            user.declaresDurable("s" + i, Map.of("x-message-ttl", 1000, "x-dead-letter-exchange", "",
                    "x-dead-letter-routing-key", "dead" + i));
            user.binds("topic", "s" + i);
        }
    }

    private static boolean isConfirmedAtOnce(TestClient client) {
        return client.<Void>asks(reply -> {
            Completion completion = client.completion(reply);
            client.client.producers().publish(persistent("topic", "", BODY), completion, new TestProducer(client.loop));
            completion.seal();
        }).done;
    }

    private long purgeDeadLetters() {
        long purged = 0;
        for (int i = 0; i < SUBSCRIBERS; i++) {
            String queue = "dead" + i;
            purged += user.<Long>asks(reply -> user.client.topology().purgeQueue(queue, reply)).result();
        }
        broker.advanceMillis(50);
        return purged;
    }

    /** An empty queue accepts a dead letter beyond its share, so a consumer can make a limited user write without end. */
    @Test
    void shouldKeepWritableSpaceForOthersWhileTheDeadLettersOfALimitedUserAreConsumed() {
        broker.disk.setCapacityBytes(CAPACITY_BYTES + FREE_LIMIT_BYTES);
        broker.advanceMillis(500);
        JournalSpace space = broker.log().space();
        for (int i = 0; i < 200; i++) { // makes the checkpoints too large to be written for a few segments
            bystander.declaresDurable("n".repeat(200) + i, Map.of());
        }
        bystander.declaresDurable("own", Map.of());
        while (space.usage().minBytes() < space.capacityBytes() / 2) {
            bystander.publishesConfirmed(persistent("", "own", BODY)).result();
        }
        subscribe();
        broker.checkpoint();
        broker.checkpoint();
        broker.advanceMillis(10_000);
        TestClient producer = broker.connect(0);
        long published = 1; // the blocked message follows later
        while (isConfirmedAtOnce(producer)) {
            published++;
        }

        SegmentPin slowReclaim = broker.log().pin((_, _) -> true);
        long received = 0;
        for (int round = 0; round < 60; round++) {
            received += purgeDeadLetters();
        }

        assertThat(broker.states).isEmpty();
        assertThat(received).isBetween(1L, published * SUBSCRIBERS / 2);
        assertThat(space.writableBytes()).isGreaterThan(space.capacityBytes() / 32);
        bystander.declaresDurable("empty", Map.of());
        bystander.publishesConfirmed(persistent("", "empty", "m")).result();

        slowReclaim.close();
        for (int round = 0; round < 2000 && received < published * SUBSCRIBERS; round++) {
            received += purgeDeadLetters();
        }
        assertThat(received).isEqualTo(published * SUBSCRIBERS);
        assertThat(broker.states).isEmpty();
    }

    @Test
    void shouldReadTheIndexesOfSeveralQueuesAtOnceToCompact() {
        subscribe();
        user.declaresDurable("filler", Map.of());
        for (int i = 0; i < 400; i++) {
            user.publishesConfirmed(persistent("topic", "", "m")).result();
            user.publishesConfirmed(persistent("", "filler", BODY)).result();
        }
        broker.checkpoint();
        user.publishesConfirmed(persistent("", "filler", BODY)).result();
        broker.checkpoint();

        broker.pauseDisk();
        user.<Long>asks(reply -> user.client.topology().purgeQueue("filler", reply));
        long mostReads = 0;
        for (int round = 0; round < 100; round++) {
            long before = broker.counters().get(Counter.INDEX_BLOCK_READS);
            broker.workers.runAll();
            broker.settle();
            mostReads = Math.max(mostReads, broker.counters().get(Counter.INDEX_BLOCK_READS) - before);
        }

        assertThat(mostReads).isGreaterThanOrEqualTo(SUBSCRIBERS);
    }
}
