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
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A new consumer at the home races with a conditional deletion, so that only the other shard deletes its partition. */
class HomeDeletionTest {

    private static final String QUEUE = "orders";

    @Test
    void shouldNotRedeliverAMessageWhoseAcknowledgementPrecededTheDeletion() {
        for (int delayRounds = 0; delayRounds < 16; delayRounds++) {
            TwoShards shards = new TwoShards(delayRounds);
            Client remote = shards.clients.get(0);
            Client home = shards.clients.get(1);
            home.declare();
            shards.settle();
            home.publish();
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

            assertThat(home.deliveries).as("subscribed after %d rounds", delayRounds).isEmpty();
        }
    }

    private static final class TwoShards extends SimulatedBrokers {
        final List<Client> clients = new ArrayList<>();

        TwoShards(long seed) {
            super(seed);
            nodes.add(new SimulatedNode(this, 0, SimulationProfile.of(random)));
            nodes.add(new SimulatedNode(this, 1, SimulationProfile.of(random)));
            AddressRule rule = AddressRule.of(QUEUE).with(AddressConfigKeys.HOME_SHARD, shardName(1));
            nodes.forEach(node -> node.setLimits(new AddressSettings(List.of(rule))));
            settle();
        }

        @Override
        ShardList shardList(int broker) {
            return shardList(broker, 2, _ -> false);
        }

        @Override
        void onStarted(SimulatedNode node) {
            clients.add(new Client(node));
        }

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
        final List<Delivery> deliveries = new ArrayList<>();
        private ConsumerHandle consumer;

        Client(SimulatedNode node) {
            super(node, node.pickLoop());
        }

        void declare() {
            QueueSpec spec = new QueueSpec(QUEUE, true, false, false, Map.of());
            loop.run(() -> session.topology().declareQueue(spec, expect(_ -> {})));
        }

        void publish() {
            loop.run(() -> {
                Message message = new Message(
                        SimulatedMessageFormat.FORMAT, "", QUEUE, List.of(), SimulatedMessageFormat.header(1, -1),
                        SimulatedMessageFormat.body(1, 16), true, 0, Message.NO_TTL, session);
                Completion confirm = completion(error -> assertThat(error).isNull());
                session.producers().publish(message, confirm);
                confirm.seal();
            });
        }

        /** Fails, or is cancelled later, if the deletion wins the race. */
        void subscribe() {
            ConsumerSpec spec = new ConsumerSpec(
                    QUEUE, "c", false, false, false, 1, ConsumerSpec.CreditMode.LIMIT, 0, false, null, Map.of());
            StrictConsumer target = new StrictConsumer() {
                @Override
                public void deliver(Delivery delivery) {
                    deliveries.add(delivery);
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

        void acknowledgeAndLeave() {
            loop.run(() -> {
                deliveries.getFirst().settle(Delivery.Outcome.ACCEPTED);
                consumer.cancel(expect(_ -> {}));
            });
        }

        /** Fails if the consumer wins the race. */
        void deleteIfUnused() {
            loop.run(() -> session.topology().deleteQueue(QUEUE, true, false, Callback.of(_ -> {}, _ -> {})));
        }
    }
}
