package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs random clients with random checkpoints, compaction and power failures. A confirmed message must be recovered
 * once and in order, a durably accepted one must not, and none may be delivered early. A failure is reproducible from
 * its seed.
 */
@Tag("full")
class RecoveryScheduleIT {

    private static final int LOOPS = 3;
    private static final int ROUNDS = 3;
    private static final int STEPS = 250;
    private static final int MOST_DELAY_MILLIS = 1_000;

    private static final JournalOptions PLAIN =
            JournaledTestBroker.SMALL.withBuffers(4, 4096).withSegmentBytes(32 << 10);
    private static final JournalOptions MOVING =
            JournaledTestBroker.SMALL.withBuffers(4, 4096).withSegmentBytes(8 << 10).withCompaction(0.9, 1 << 30);

    private static final Map<String, Map<String, Object>> QUEUES = new LinkedHashMap<>();

    static {
        QUEUES.put("plain", Map.of());
        QUEUES.put("priorities", Map.of("x-max-priority", 3));
        QUEUES.put("ttl", Map.of("x-message-ttl", 3_600_000));
        QUEUES.put("limited", Map.of("x-delivery-limit", 100));
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
    void shouldRecoverTheSameState(long seed) {
        new Run(seed, PLAIN).go();
    }

    @ParameterizedTest
    @ValueSource(longs = {11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25})
    void shouldRecoverTheSameStateAfterCompaction(long seed) {
        new Run(seed, MOVING).go();
    }

    private static final class Copy {
        final String host;
        final String queue;
        final String text;
        final int priority;
        final long notBeforeMillis;
        RecordingCallback<Void> confirmed;
        RecordingCallback<Void> accepted;
        boolean delivered;
        int failures;

        Copy(String host, String queue, String text, int priority, long notBeforeMillis) {
            this.host = host;
            this.queue = queue;
            this.text = text;
            this.priority = priority;
            this.notBeforeMillis = notBeforeMillis;
        }

        String key() {
            return host + "/" + queue + "/" + text;
        }
    }

    private record Held(TestClient client, Delivery delivery, Copy copy) {}

    private static final class Run {
        final SplittableRandom random;
        JournaledTestBroker broker;
        final List<TestClient> clients = new ArrayList<>();
        final Map<TestClient, String> hosts = new HashMap<>();
        final Map<String, Copy> copies = new TreeMap<>();
        final List<Held> held = new ArrayList<>();
        int published;

        Run(long seed, JournalOptions options) {
            random = new SplittableRandom(seed);
            broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(LOOPS, options)
                    .withMemory(64 << 10)
                    .withHosts(List.of("/", "b")));
        }

        void connect() {
            clients.clear();
            hosts.clear();
            held.clear();
            for (int i = 0; i < 4; i++) {
                String host = i % 2 == 0 ? "/" : "b";
                TestClient client = broker.connect(random.nextInt(LOOPS), host);
                clients.add(client);
                hosts.put(client, host);
            }
            broker.schedule = random;
        }

        void go() {
            connect();
            for (TestClient client : clients.subList(0, 2)) {
                QUEUES.forEach((queue, arguments) -> {
                    client.declaresDurable(queue, arguments);
                    client.binds("amq.fanout", queue);
                });
            }
            for (int round = 0; round < ROUNDS; round++) {
                for (int step = 0; step < STEPS; step++) {
                    step(clients.get(random.nextInt(clients.size())));
                    for (int turns = random.nextInt(8); turns > 0; turns--) {
                        broker.stepRandomly();
                    }
                }
                boolean settled = random.nextBoolean();
                if (settled) {
                    broker.settle();
                    assertThat(copies.values()).allMatch(copy -> copy.confirmed.done);
                }
                broker = broker.crashAndReopen(random, Loss.values()[random.nextInt(4)]);
                connect();
                check(settled);
            }
        }

        void step(TestClient client) {
            String host = hosts.get(client);
            String queue = List.copyOf(QUEUES.keySet()).get(random.nextInt(QUEUES.size()));
            switch (random.nextInt(12)) {
                case 0, 1, 2, 3 -> publish(client, host, "", queue, Set.of(queue));
                case 4 -> publish(client, host, "amq.fanout", "", QUEUES.keySet());
                case 5, 6 ->
                    client.asksLater(reply -> client.client.consumers().get(queue, false, new RecordingCallback<>() {
                        @Override
                        public void onSuccess(Delivery delivery) {
                            if (delivery != null) {
                                Copy copy = copies.get(host + "/" + queue + "/" + TestBroker.text(delivery));
                                assertThat(copy.accepted).as("delivered after its accept: %s", copy.key()).isNull();
                                assertThat(client.loop.currentTimeMillis())
                                        .isGreaterThanOrEqualTo(copy.notBeforeMillis);
                                copy.delivered = true;
                                held.add(new Held(client, delivery, copy));
                            }
                        }
                    }));
                case 7, 8, 9 -> settleSome();
                case 10 -> {
                    if (random.nextInt(4) == 0) {
                        broker.engine.finalCheckpoint();
                    }
                }
                default -> broker.loops.advance(random.nextInt(300) * 1_000_000L);
            }
        }

        void publish(TestClient client, String host, String exchange, String key, Set<String> queues) {
            int priority = random.nextInt(3);
            long notBefore = random.nextInt(4) == 0
                    ? client.loop.currentTimeMillis() + random.nextInt(2 * MOST_DELAY_MILLIS) - MOST_DELAY_MILLIS
                    : 0;
            String text =
                    String.format("%s-%05d-", clients.indexOf(client), published++) + "x".repeat(random.nextInt(200));
            List<Copy> made = queues.stream().map(queue -> new Copy(host, queue, text, priority, notBefore)).toList();
            Message message = message(exchange, key, text, true, priority, Message.NO_TTL).notBefore(notBefore);
            RecordingCallback<Void> answer = random.nextInt(5) == 0
                    ? client.asksLater(reply -> {
                        BrokerSession.Transaction transaction = client.client.beginTransaction();
                        transaction.publish(message);
                        transaction.commit(reply);
                    })
                    : client.asksLater(reply -> client.publish(message, reply));
            for (Copy copy : made) {
                copy.confirmed = answer;
                copies.put(copy.key(), copy);
            }
        }

        void settleSome() {
            for (int n = random.nextInt(6); n > 0 && !held.isEmpty(); n--) {
                Held one = held.remove(random.nextInt(held.size()));
                if (random.nextInt(4) == 0) {
                    one.copy.failures++;
                    one.client.loop.execute(() -> one.delivery.settle(Outcome.REQUEUED));
                } else if (random.nextInt(3) == 0) {
                    one.copy.accepted = one.client.asksLater(reply -> {
                        BrokerSession.Transaction transaction = one.client.client.beginTransaction();
                        transaction.settle(List.of(one.delivery), Outcome.ACCEPTED);
                        transaction.commit(reply);
                    });
                } else {
                    one.copy.accepted = one.client.asksLater(reply -> {
                        Completion completion = one.client.completion(reply);
                        completion.addPending();
                        one.delivery.settle(Outcome.ACCEPTED, completion);
                        completion.seal();
                    });
                }
            }
        }

        /** Consumes all messages, compares them with the model and requeues them. */
        void check(boolean settled) {
            broker.advanceMillis(MOST_DELAY_MILLIS);
            assertThat(broker.counters().delayedMessages()).isZero();
            Set<String> found = new TreeSet<>();
            for (TestClient client : clients.subList(0, 2)) {
                for (String queue : QUEUES.keySet()) {
                    List<Delivery> deliveries = new ArrayList<>();
                    for (Delivery next = client.gets(queue); next != null; next = client.gets(queue)) {
                        deliveries.add(next);
                    }
                    check(hosts.get(client), queue, deliveries, settled, found);
                    client.does(() -> deliveries.forEach(each -> each.settle(Outcome.RELEASED)));
                }
            }
            for (Copy copy : List.copyOf(copies.values())) {
                boolean there = found.contains(copy.key());
                if (copy.accepted != null && copy.accepted.done) {
                    assertThat(there).as("recovered after its accept: %s", copy.key()).isFalse();
                } else if (copy.confirmed.done && copy.accepted == null) {
                    assertThat(there).as("confirmed but lost: %s", copy.key()).isTrue();
                }
                if (there) {
                    copy.accepted = null;
                    copy.confirmed.done = true;
                } else {
                    copies.remove(copy.key());
                }
            }
            BrokerCounters counters = broker.counters();
            assertThat(counters.readyMessages()).isEqualTo(found.size());
            assertThat(counters.unsettledMessages()).isZero();
            assertThat(broker.retainedRecords()).isEqualTo(found.size());
        }

        void check(String host, String queue, List<Delivery> deliveries, boolean settled, Set<String> found) {
            Map<String, String> last = new HashMap<>();
            int priority = Integer.MAX_VALUE;
            for (Delivery delivery : deliveries) {
                Copy copy = copies.get(host + "/" + queue + "/" + TestBroker.text(delivery));
                assertThat(copy).as("never published to this queue").isNotNull();
                assertThat(found.add(copy.key())).as("duplicate: %s", copy.key()).isTrue();
                if (queue.equals("priorities")) {
                    assertThat(copy.priority).isLessThanOrEqualTo(priority);
                    if (copy.priority < priority) {
                        last.clear();
                    }
                    priority = copy.priority;
                }
                if (copy.notBeforeMillis == 0) {
                    String producer = copy.text.substring(0, 1);
                    String before = last.put(producer, copy.text);
                    assertThat(before == null || before.compareTo(copy.text) < 0)
                            .as("%s after %s", copy.key(), before)
                            .isTrue();
                }
                if (settled) {
                    assertThat(delivery.redelivered() || !copy.delivered).as("delivered: %s", copy.key()).isTrue();
                    assertThat(delivery.deliveryCount())
                            .as("delivery count of %s", copy.key()).isEqualTo(copy.failures);
                } else {
                    copy.failures = delivery.deliveryCount();
                }
            }
        }
    }
}
