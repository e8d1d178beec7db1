package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.link.LinkDelivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Forwards between two engines through seeded cuts, crashes, checkpoints and refusals, with a competing consumer. */
@Tag("full")
class LinkCrashScheduleIT {

    private static final JournaledTestBroker.Setup SETUP = new JournaledTestBroker.Setup(
            2, JournaledTestBroker.SMALL.withSegmentBytes(8 << 10).withBuffers(4, 4096).withCompaction(0.9, 1 << 30));

    private final JournaledTestBroker[] brokers = {JournaledTestBroker.open(SETUP), JournaledTestBroker.open(SETUP)};
    private final List<String> published = new ArrayList<>();
    private final List<String> consumed = new ArrayList<>();
    private final List<RecordingCallback<Void>> outcomes = new ArrayList<>();
    private SplittableRandom random;
    private TestLinkConsumer sender;
    private TestInboundSequence receiver;
    private int settled;

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
    void shouldNeitherLoseNorDuplicateMessages(long seed) {
        random = new SplittableRandom(seed);
        client(0).declaresDurable("q", Map.of("x-max-priority", 2));
        client(1).declaresDurable(
                "q", seed % 2 == 0 ? Map.of() : Map.of("x-max-length", 4, "x-overflow", "reject-publish"));
        reconnect(8);
        for (int i = 0; i < 1000; i++) {
            step(random.nextInt(2));
        }
        reconnect(0);
        while (consume(0) || consume(1)) {}

        assertThat(receiver.mark()).isPositive();
        assertThat(consumed.stream().sorted().toList()).isEqualTo(published.stream().sorted().toList());
        assertThat(brokers).allSatisfy(broker -> assertThat(broker.retainedRecords()).isZero());
    }

    private void step(int side) {
        JournaledTestBroker broker = brokers[side];
        broker.schedule = random;
        switch (random.nextInt(20)) {
            case 0, 1, 2 -> publish();
            case 3, 4, 5 -> consume(side);
            case 6, 7 -> settle();
            case 8, 9 -> broker.pauseDisk();
            case 10 -> broker.stepWriter();
            case 11 -> broker.advanceMillis(300);
            case 12 -> broker.engine.finalCheckpoint();
            case 13 -> reconnect(8);
            case 14 -> {
                for (int i = random.nextInt(30); i > 0; i--) {
                    broker.stepRandomly();
                }
                brokers[side] = broker.crashAndReopen(random, Loss.values()[random.nextInt(Loss.values().length)]);
                consume(0);
                reconnect(8);
            }
            default -> transfer();
        }
    }

    private TestClient client(int side) {
        brokers[side].resumeDisk();
        return brokers[side].connect(random.nextInt(2));
    }

    private void reconnect(int credit) {
        sender = TestLinkConsumer.numbered(client(0), "b", credit);
        receiver = new TestInboundSequence(client(1), sender.handle.sequenceId());
        if (random.nextBoolean()) {
            brokers[0].pauseDisk();
        }
        sender.resolves(receiver.mark()).result();
        outcomes.clear();
        settled = 0;
    }

    private void publish() {
        String text = published.size() + " ".repeat(random.nextInt(600));
        client(0).publishesConfirmed(TestBroker.message("", "q", text, true, random.nextInt(3), Message.NO_TTL))
                .result();
        published.add(text.trim());
    }

    private void transfer() {
        if (outcomes.size() < sender.deliveries.size()) {
            LinkDelivery next = sender.delivery(outcomes.size());
            outcomes.add(receiver.publishes(next.number(), next.message().forwarded(next.path(), List.of())));
        }
    }

    private void settle() {
        if (settled < outcomes.size() && outcomes.get(settled).done) {
            sender.settles(settled, outcomes.get(settled).error == null ? Outcome.ACCEPTED : Outcome.RETURNED);
            settled++;
        }
    }

    private boolean consume(int side) {
        TestClient client = client(side);
        Delivery delivery = client.gets("q");
        if (delivery != null) {
            consumed.add(TestBroker.text(delivery).trim());
            client.settles(delivery, Outcome.ACCEPTED).result();
        }
        return delivery != null;
    }
}
