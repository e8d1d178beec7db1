package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.simulation.SimulatedMessageFormat;
import io.sluicemq.simulation.SimulationProfile;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Scripts the races of a home queue that random schedules rarely reach. The home is the second shard. */
class HomeRaceTest {

    private static final String QUEUE = "orders";
    private static final int HOME = 1;

    /** A new consumer at the home races with a conditional deletion, so that only the other shard deletes its partition. */
    @Test
    void shouldNotRedeliverAMessageWhoseAcknowledgementPrecededTheDeletion() {
        for (int delayRounds = 0; delayRounds < 16; delayRounds++) {
            Shards shards = new Shards(delayRounds, 2, Map.of());
            Client remote = shards.client(0);
            Client home = shards.client(HOME);
            home.publish(1, true);
            remote.subscribe();
            shards.settle();

            shards.nodes.getFirst().diskStalled = true;
            remote.acknowledgeAndLeave();
            shards.step(20);
            remote.deleteIfUnused();
            shards.step(delayRounds);
            home.subscribe();
            shards.step(20);
            shards.nodes.getFirst().repairDisk();
            shards.settle();

            assertThat(home.deliveredIds).as("subscribed after %d rounds", delayRounds).isEmpty();
        }
    }

    /** A non-persistent copy must not raise the shard's mark above a loan whose release a crash can still undo. */
    @Test
    void shouldNotLoseAReleasedLoanWhenTheHomeCrashes() {
        Shards shards = new Shards(0, 2, Map.of());
        SimulatedNode remote = shards.nodes.getFirst();
        SimulatedNode home = shards.nodes.get(HOME);
        shards.client(0).subscribe();
        shards.settle();
        remote.diskStalled = true;
        shards.client(HOME).publish(1, true);
        shards.settle();

        // The shard loses its copy, so the home releases the loan when the shard reconnects.
        home.diskStalled = true;
        remote.crash();
        shards.settle();
        shards.client(0).subscribe(new RemainderSelector("2"));
        shards.client(HOME).publish(2, false);
        shards.settle();
        home.crash();
        shards.settle();
        shards.client(HOME).subscribe();
        shards.settle();

        assertThat(shards.client(HOME).deliveredIds).containsExactly(1L);
    }

    /** A shard that gets its first consumer while a standby consumer waits for another shard must be probed too. */
    @Test
    void shouldActivateAStandbyConsumerAfterAThirdShardHasSubscribed() {
        Shards shards = new Shards(0, 3, Map.of("x-single-active-consumer", true));
        shards.client(0).subscribe();
        shards.settle();
        shards.client(HOME).subscribe();
        shards.client(HOME).publish(1, true);
        shards.settle();
        assertThat(shards.client(0).deliveredIds).containsExactly(1L);
        // The third shard opens its session before the barrier exists, and has no consumer.
        shards.client(2).subscribe();
        shards.settle();
        shards.client(2).leave();
        shards.settle();

        shards.nodes.getFirst().crash();
        shards.step(50);
        shards.client(2).subscribe();
        shards.step(50);
        shards.settle();

        assertThat(shards.client(HOME).deliveredIds).containsExactly(1L);
    }

    private static final class Shards extends SimulatedBrokers {
        private final int count;
        private final Map<Integer, Client> clients = new HashMap<>();

        Shards(long seed, int count, Map<String, Object> queueArguments) {
            super(seed);
            this.count = count;
            for (int i = 0; i < count; i++) {
                nodes.add(new SimulatedNode(this, i, SimulationProfile.of(random)));
            }
            AddressRule rule = AddressRule.of(QUEUE).with(AddressConfigKeys.HOME_SHARD, shardName(HOME));
            nodes.forEach(node -> node.setLimits(new AddressSettings(List.of(rule))));
            settle();
            client(HOME).declare(queueArguments);
            settle();
        }

        /** Returns the client that connected after the shard's latest start. */
        Client client(int shard) {
            return clients.get(shard);
        }

        @Override
        ShardList shardList(int broker) {
            return shardList(broker, count, _ -> false);
        }

        @Override
        void onStarted(SimulatedNode node) {
            clients.put(node.index, new Client(node));
        }

        /** Does not reconnect shards, unlike {@link #settle}. */
        void step(int rounds) {
            for (int i = 0; i < rounds; i++) {
                stepAll(1);
            }
        }

        void settle() {
            runUntilQuiet(TimeUnit.SECONDS.toNanos(6));
        }
    }

    private static final class Client extends SimulatedSession {
        final List<Long> deliveredIds = new ArrayList<>();
        private Delivery lastDelivery;
        private ConsumerHandle consumer;

        Client(SimulatedNode node) {
            super(node, node.pickLoop());
        }

        void declare(Map<String, Object> arguments) {
            QueueSpec spec = new QueueSpec(QUEUE, true, false, false, arguments);
            loop.run(() -> session.topology().declareQueue(spec, expect(_ -> {})));
        }

        void publish(long id, boolean persistent) {
            loop.run(() -> {
                Message message = new Message(
                        SimulatedMessageFormat.FORMAT, "", QUEUE, List.of(), SimulatedMessageFormat.header(id, -1),
                        SimulatedMessageFormat.body(id, 16), persistent, 0, Message.NO_TTL, session);
                Completion confirm = completion(error -> assertThat(error).isNull());
                session.producers().publish(message, confirm);
                confirm.seal();
            });
        }

        void subscribe() {
            subscribe(null);
        }

        /** Fails, or is cancelled later, if a deletion wins the race. */
        void subscribe(RemainderSelector selector) {
            ConsumerSpec spec = new ConsumerSpec(
                    QUEUE, "c", false, false, false, 1, ConsumerSpec.CreditMode.LIMIT, 0, false, selector, Map.of());
            StrictConsumer target = new StrictConsumer() {
                @Override
                public void deliver(Delivery delivery) {
                    deliveredIds.add(SimulatedMessageFormat.id(delivery.message()));
                    lastDelivery = delivery;
                    delivery.releaseMessage();
                }

                @Override
                public void onCancelled(String reason) {
                    consumer = null;
                }
            };
            loop.run(() -> session.consumers().subscribe(spec, target, Callback.of(handle -> {
                consumer = handle;
                handle.limit(Long.MAX_VALUE);
            }, _ -> {})));
        }

        void leave() {
            loop.run(() -> consumer.cancel(expect(_ -> {})));
        }

        void acknowledgeAndLeave() {
            loop.run(() -> {
                lastDelivery.settle(Delivery.Outcome.ACCEPTED);
                consumer.cancel(expect(_ -> {}));
            });
        }

        /** Fails if the consumer wins the race. */
        void deleteIfUnused() {
            loop.run(() -> session.topology().deleteQueue(QUEUE, true, false, Callback.of(_ -> {}, _ -> {})));
        }
    }
}
