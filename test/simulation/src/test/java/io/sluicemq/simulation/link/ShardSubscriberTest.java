package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.engine.EngineInspector;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.simulation.SimulatedMessageFormat;
import io.sluicemq.simulation.SimulationProfile;
import io.sluicemq.store.JournalOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A producer on one shard, and local queues on another. */
@Tag("full")
class ShardSubscriberTest {

    private static final int BODY_BYTES = 32 << 10;
    private static final int CAPACITY_BYTES = 256 << 10;

    /** The limit of the link queue, which one message may exceed. */
    private static final int BACKLOG_BYTES = (8 << 20) + BODY_BYTES + 1024;

    /** More than twice the backlog, so that the subscription fills again after its producer has resumed. */
    private static final int MESSAGES = 640;

    private final TwoShards shards = new TwoShards();
    private Client producer;
    private Client subscriber;

    @BeforeEach
    void start() {
        SimulationProfile profile = new SimulationProfile(
                2, 1, JournalOptions.defaults().withSegmentBytes(4 << 20).withBuffers(8, 256 << 10), 256 << 20, 0, 0, 0,
                0, 0, 0, 0, 0, 0, 0);
        shards.nodes.add(new SimulatedNode(shards, 0, profile));
        shards.nodes.add(new SimulatedNode(shards, 1, profile));
        producer = new Client(shards.nodes.get(0));
        subscriber = new Client(shards.nodes.get(1));
        shards.settle();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldBoundTheExcessOfAFullSubscriptionAndServeOtherTopics(boolean slowLink) {
        subscriber.subscribe("amq.topic", "full", Map.of(AddressLimits.CAPACITY, CAPACITY_BYTES));
        subscriber.subscribe("amq.topic", "other", Map.of());
        List<Long> other = subscriber.consume("other");
        CapacityAccount full = subscriber.account("full");
        shards.linkStalled = slowLink;

        publishAll("full");
        shards.settle();
        assertThat(full.usedBytes()).isBetween((long) CAPACITY_BYTES, (long) CAPACITY_BYTES + BACKLOG_BYTES);
        assertThat(producer.confirmed).isEqualTo(full.usedMessages());

        producer.publish("other", -1, BODY_BYTES);
        shards.settle();
        assertThat(other).containsExactly(-1L);

        subscriber.loop.execute(
                () -> subscriber.session.topology().purgeQueue("full", SimulatedSession.expect(_ -> {})));
        long purged = full.usedMessages();
        shards.settle();
        assertThat(full.usedMessages()).isPositive();
        assertThat(full.peakBytes()).isLessThanOrEqualTo(CAPACITY_BYTES + BACKLOG_BYTES);

        List<Long> received = subscriber.consume("full");
        assertThat(received).isEqualTo(LongStream.range(purged, MESSAGES).boxed().toList());
        assertThat(producer.account("amq.link.shard:").isLimited()).isFalse();
    }

    @Test
    void shouldBoundTheExcessWhileTheAnnouncementOfAFullSubscriptionWaits() {
        subscriber.subscribe("amq.topic", "full", Map.of(AddressLimits.CAPACITY, CAPACITY_BYTES));
        subscriber.subscribe("amq.topic", "other", Map.of());

        // Each batch of these bindings takes a round trip, and the announcement follows them.
        subscriber.loop.execute(() -> LongStream.range(0, 20_000).forEach(key -> subscriber.session.topology().bind(
                new BindingSpec("amq.direct", "other", false, "k" + key, Map.of()), SimulatedSession.expect(_ -> {}))));
        shards.linkStalled = true;
        publishAll("full");
        shards.settle();

        assertThat(subscriber.account("full").usedBytes())
                .isBetween((long) CAPACITY_BYTES, (long) CAPACITY_BYTES + BACKLOG_BYTES);
    }

    @Test
    void shouldBlockForAShardThatHangsOnlyUntilItIsDisconnected() {
        subscriber.subscribe("amq.topic", "news", Map.of());
        shards.linkStalled = true;

        publishAll("news");
        CapacityAccount link = producer.account("amq.link.shard:");
        assertThat(link.usedBytes()).isLessThanOrEqualTo(BACKLOG_BYTES);
        assertThat(link.blockedBy()).isEqualTo("the backlog of 8 MiB for the subscribers on shard 's1'");
        assertThat(producer.confirmed).isEqualTo(link.usedMessages());

        shards.nodes.getFirst().shards.cut(_ -> true);
        shards.runUntil(() -> producer.confirmed == MESSAGES);
    }

    @Test
    void shouldAcceptAMessageThatIsLargerThanTheBacklog() {
        subscriber.subscribe("amq.topic", "news", Map.of());
        shards.linkStalled = true;

        for (int id = 0; id < 3; id++) {
            producer.publish("news", id, 9 << 20);
        }
        assertThat(producer.confirmed).isEqualTo(1);
        shards.settle();

        assertThat(subscriber.account("news").usedMessages()).isEqualTo(3);
    }

    @Test
    void shouldNotCountScheduledMessagesAsABacklog() {
        subscriber.subscribe("amq.topic", "news", Map.of());
        subscriber.subscribe("amq.topic", "other", Map.of());
        List<Long> other = subscriber.consume("other");

        producer.delayMillis = TimeUnit.DAYS.toMillis(1);
        publishAll("news");
        producer.delayMillis = 0;
        producer.publish("other", -1, BODY_BYTES);
        shards.settle();
        shards.settle();

        assertThat(other).containsExactly(-1L);
        assertThat(producer.confirmed).isEqualTo(MESSAGES + 1);
    }

    @Test
    void shouldNotBlockAtAFullSubscriptionWhoseSelectorRejectsTheMessages() {
        subscriber.subscribe("amq.topic", "news", Map.of());
        subscriber.subscribe("amq.direct", "full", Map.of(AddressLimits.CAPACITY, CAPACITY_BYTES));
        BindingSpec selective =
                new BindingSpec("amq.topic", "full", false, "news", Map.of(BindingFilter.SELECTOR, "(1)"));
        subscriber.loop.execute(() -> subscriber.session.topology().bind(selective, SimulatedSession.expect(_ -> {})));
        shards.settle();
        Client filler = new Client(shards.nodes.get(0));
        shards.settle();
        for (int i = 0; i < 2 * CAPACITY_BYTES / BODY_BYTES; i++) {
            filler.publish("news", 1, BODY_BYTES);
        }
        shards.settle();
        assertThat(subscriber.account("full").isExceeded()).isTrue();

        // The backlog blocks these publishes, and those beyond the limit in memory move to the journal.
        shards.linkStalled = true;
        for (int i = 0; i < MESSAGES; i++) {
            producer.publish("news", 0, BODY_BYTES);
        }
        shards.settle();

        assertThat(producer.confirmed).isEqualTo(MESSAGES);
    }

    @Test
    void shouldDeleteAnAutoDeleteExchangeThatOnlyARemovedShardHasBound() {
        producer.loop.execute(() -> producer.session.topology().declareExchange(
                new ExchangeSpec("short-lived", "fanout", false, true, false, Map.of()),
                SimulatedSession.expect(_ -> {})));
        shards.settle();
        subscriber.subscribe("short-lived", "mine", Map.of());
        SimulatedShardNetwork owner = shards.nodes.getFirst().shards;
        owner.cut(_ -> true);
        shards.runUntil(() -> owner.unavailable("s1") != null);
        assertThat(((ServerSession) producer.session).host().table().exchange("short-lived")).isNotNull();

        owner.setList(SimulatedBrokers.shardList(0, 1, _ -> false));

        shards.runUntil(() -> ((ServerSession) producer.session).host().table().exchange("short-lived") == null);
    }

    /** Publishes without waiting for confirms, and without letting any time pass. */
    private void publishAll(String topic) {
        for (int id = 0; id < MESSAGES; id++) {
            producer.publish(topic, id, BODY_BYTES);
        }
    }

    private static final class TwoShards extends SimulatedBrokers {

        /** Whether the subscriber's shard reads nothing while the producer publishes. */
        boolean linkStalled;

        TwoShards() {
            super(1);
        }

        @Override
        ShardList shardList(int broker) {
            return shardList(broker, 2, _ -> false);
        }

        @Override
        void onStarted(SimulatedNode node) {
            // The test creates the clients.
        }

        void settle() {
            runUntilQuiet(TimeUnit.SECONDS.toNanos(2));
        }

        /** Neither lets time pass nor restores a connection. */
        void runUntil(BooleanSupplier condition) {
            for (int step = 0; step < 10_000 && !condition.getAsBoolean(); step++) {
                stepAll(1);
            }
            assertThat(condition.getAsBoolean()).isTrue();
        }
    }

    private final class Client extends SimulatedSession {

        private final SimulatedNode node;
        private final Producer channel = new UnstoppableProducer();
        private long confirmed;
        private long delayMillis;

        Client(SimulatedNode node) {
            super(node, node.pickLoop());
            this.node = node;
        }

        CapacityAccount account(String prefix) {
            return new EngineInspector(node.engine).queues().stream()
                    .filter(queue -> queue.name().startsWith(prefix))
                    .map(Queue::account)
                    .findFirst()
                    .orElseThrow();
        }

        /** The topic is also the name of the queue. */
        void subscribe(String exchange, String topic, Map<String, Object> arguments) {
            loop.execute(() -> session.topology().declareBoundQueue(
                    new QueueSpec(topic, false, true, false, arguments), exchange, topic, expect(_ -> {})));
            shards.settle();
        }

        void publish(String topic, long id, int bodyBytes) {
            Message message = new Message(
                    SimulatedMessageFormat.FORMAT, "amq.topic", topic, List.of(), SimulatedMessageFormat.header(id, -1),
                    SimulatedMessageFormat.body(id, bodyBytes), false, 0, Message.NO_TTL, session);
            message.delay(loop.currentTimeMillis(), delayMillis);
            loop.execute(() -> {
                Completion confirm = completion(error -> {
                    assertThat(error).isNull();
                    confirmed++;
                });
                session.producers().publish(message, confirm, channel);
                confirm.seal();
            });
            for (int turn = 0; turn < 4; turn++) {
                var _ = shards.linkStalled ? node.step(1) : shards.stepAll(1);
            }
        }

        List<Long> consume(String queue) {
            Collector target = new Collector();
            ConsumerSpec spec = new ConsumerSpec(
                    queue, queue, false, false, false, 100, ConsumerSpec.CreditMode.NONE, 0, false, null, Map.of());
            loop.execute(() -> session.consumers().subscribe(spec, target, expect(handle -> target.handle = handle)));
            shards.settle();
            return target.ids;
        }

        private final class Collector extends StrictConsumer {
            final List<Long> ids = new ArrayList<>();
            ConsumerHandle handle;

            @Override
            public void deliver(Delivery delivery) {
                shards.onActivity();
                ids.add(SimulatedMessageFormat.id(delivery.message()));
                int bytes = delivery.windowBytes();
                delivery.releaseMessage();
                loop.execute(() -> {
                    handle.written(bytes);
                    delivery.settle(Delivery.Outcome.ACCEPTED);
                });
            }
        }

        private final class UnstoppableProducer extends Producer {

            UnstoppableProducer() {
                super(Client.this.loop);
            }

            @Override
            public String description() {
                return "producer";
            }

            @Override
            protected void onParkedChanged() {
                // It keeps publishing.
            }

            @Override
            protected void onThrottleChanged(boolean throttled) {
                // It keeps publishing.
            }

            @Override
            public void onRejected(BrokerError error) {
                throw new AssertionError(error);
            }
        }
    }
}
