package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.ConsumerFilterTest.Every;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import io.sluicemq.testkit.TestDeadline;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Compares two long queues that share their records with a model, under random schedules. Each action waits only for its
 * own result, so that compaction, checkpoints and the storing of blocks overlap with the next action and with crashes.
 */
@Timeout(TestDeadline.WORKLOAD_SECONDS)
@Tag("full")
class IndexBlockScheduleIT {

    private static final int STEPS = 80;
    private static final List<String> QUEUES = List.of("a", "b");

    @Test
    void shouldKeepEveryMessageInOrder() {
        run(1, 4);
    }

    @Test
    @Tag("extended")
    void shouldPassFurtherSeeds() {
        run(100, 100 * Integer.getInteger("test.effort", 1));
    }

    private static void run(long first, int seeds) {
        long recoveredBlocks = 0;
        for (long seed = first; seed < first + seeds; seed++) {
            try {
                recoveredBlocks += new Run(seed).go();
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + e, e);
            }
        }
        assertThat(recoveredBlocks).isGreaterThan(100L * seeds);
    }

    /** @param delayMillis 0 unless it is scheduled */
    private record Sent(int number, boolean durable, int priority, long ttlMillis, long delayMillis) {}

    private static final class Run {
        private final SplittableRandom random;
        private final int maxPriority;
        private final Map<String, TreeMap<Integer, Sent>> queued = new TreeMap<>();
        private final List<Delivery> held = new ArrayList<>();
        private JournaledTestBroker broker;
        private TestClient client;
        private boolean exporting;
        private int published;
        private long recoveredBlocks;

        Run(long seed) {
            random = new SplittableRandom(seed);
            maxPriority = random.nextInt(3);
            JournalOptions options = JournaledTestBroker.SMALL.withSegmentBytes(16 << 10 << random.nextInt(3))
                    .withCompaction(random.nextDouble(0.2, 0.7), 1 << 30);
            use(JournaledTestBroker.open(new JournaledTestBroker.Setup(2, options).withMemory(16 << 20)));
            for (String queue : QUEUES) {
                client.declaresDurable(queue, maxPriority == 0 ? Map.of() : Map.of("x-max-priority", maxPriority));
                client.binds("amq.fanout", queue);
                queued.put(queue, new TreeMap<>());
            }
            client.<Void>asks(client.client::close).result();
            use(broker);
        }

        private void use(JournaledTestBroker next) {
            broker = next;
            exporting = false;
            broker.schedule = random;
            broker.queues().forEach(queue -> queue.loop().execute(() -> queue.pageLimits(-1, 20)));
            client = broker.connect(random.nextInt(2));
        }

        long go() {
            for (int step = 0; step < STEPS; step++) {
                String queue = QUEUES.get(random.nextInt(2));
                switch (random.nextInt(23)) {
                    case 0, 1, 2, 3, 4 -> publish(queue);
                    case 5, 6 -> consume(queue, null, random.nextInt(80));
                    case 7, 8 -> consume(queue, new Every(5, random.nextInt(5)), random.nextInt(80));
                    case 9, 10, 11 -> settle(random.nextInt(4) == 0 ? Outcome.RELEASED : Outcome.ACCEPTED);
                    case 12, 13, 14 -> checkpoint();
                    case 15, 16 -> crash();
                    case 17 -> purgeRarely(queue);
                    case 20, 21, 22 -> advanceMove();
                    default -> broker.loops.passTime(TimeUnit.MILLISECONDS.toNanos(random.nextInt(2_000)));
                }
                if (exporting && random.nextBoolean()) {
                    broker.exportPass();
                }
                for (int i = random.nextInt(300); i > 0; i--) {
                    step();
                }
            }
            crash();
            drain();
            return recoveredBlocks;
        }

        private void step() {
            if (!broker.stepRandomly()) {
                broker.loops.passTime(10_000);
            }
        }

        private void await(BooleanSupplier condition) {
            for (int steps = 0; !condition.getAsBoolean(); steps++) {
                if (steps == 2_000_000) {
                    throw new AssertionError("no result");
                }
                step();
            }
        }

        private <T> T call(Consumer<Callback<T>> request) {
            RecordingCallback<T> result = client.asksLater(request);
            await(() -> result.done);
            return result.result();
        }

        private void publish(String queue) {
            boolean fanout = random.nextBoolean();
            int transientShare = random.nextInt(-3, 4);
            int expiringShare = random.nextInt(-3, 4);
            int scheduledShare = random.nextInt(-3, 4);
            List<RecordingCallback<Void>> confirms = new ArrayList<>();
            for (int i = random.nextInt(200); i > 0; i--) {
                Sent sent = new Sent(published++, random.nextInt(3) >= transientShare, random.nextInt(maxPriority + 1),
                        random.nextInt(3) < expiringShare ? random.nextLong(1, 5_000) : Message.NO_TTL,
                        random.nextInt(3) < scheduledShare ? random.nextLong(1, 5_000) : 0);
                (fanout ? QUEUES : List.of(queue)).forEach(each -> queued.get(each).put(sent.number, sent));
                Message message = TestBroker.message(fanout ? "amq.fanout" : "", queue, "m" + sent.number, sent.durable,
                        sent.priority, sent.ttlMillis);
                confirms.add(client.asksLater(reply -> client.publish(
                        sent.delayMillis == 0
                                ? message
                                : message.notBefore(client.loop.currentTimeMillis() + sent.delayMillis),
                        reply)));
            }
            confirms.forEach(each -> await(() -> each.done));
            confirms.forEach(RecordingCallback::result);
        }

        private static int number(Delivery delivery) {
            return Integer.parseInt(TestBroker.text(delivery).substring(1));
        }

        /** The messages without a time must arrive in order of priority and publication, and the others at most once. */
        private void consume(String queue, Every filter, int max) {
            Map<Integer, Sent> available = new TreeMap<>(queued.get(queue));
            held.stream().filter(each -> each.queue().equals(queue)).forEach(each -> available.remove(number(each)));
            Predicate<Sent> untimed = each -> each.ttlMillis == Message.NO_TTL && each.delayMillis == 0;
            List<Sent> expected = available.values().stream().filter(untimed)
                    .filter(each -> filter == null || each.number % filter.divisor == filter.rest)
                    .sorted(Comparator.comparingInt(each -> -each.priority)).toList();
            List<Sent> received = take(queue, filter, Math.min(max, expected.size())).stream()
                    .map(each -> available.remove(number(each))).toList();
            assertThat(received).doesNotContainNull();
            List<Sent> ordered = received.stream().filter(untimed).toList();
            assertThat(ordered).isEqualTo(expected.subList(0, ordered.size()));
        }

        private List<Delivery> take(String queue, Every filter, int count) {
            TestConsumer consumer = new TestConsumer(client);
            consumer.onDelivery = (to, delivery) -> to.port.written(delivery.windowBytes());
            consumer.port = call(reply -> client.client.consumers()
                    .subscribe(ConsumerFilterTest.spec(queue, filter, false), consumer, reply));
            client.loop.execute(() -> consumer.port.limit(count));
            await(() -> consumer.deliveries.size() == count);
            this.<Void>call(consumer.port::cancel);
            held.addAll(consumer.deliveries);
            return consumer.deliveries;
        }

        private void settle(Outcome outcome) {
            this.<Void>call(reply -> {
                Completion completion = client.completion(reply);
                for (Delivery each : held) {
                    if (outcome == Outcome.ACCEPTED) {
                        assertThat(queued.get(each.queue()).remove(number(each))).isNotNull();
                    }
                    completion.addPending();
                    each.settle(outcome, completion);
                }
                completion.seal();
            });
            held.clear();
        }

        private void checkpoint() {
            CompletableFuture<Void> done = broker.engine.finalCheckpoint();
            if (random.nextBoolean()) {
                await(done::isDone);
            }
        }

        private void purgeRarely(String queue) {
            if (random.nextInt(4) == 0) {
                settle(Outcome.RELEASED);
                this.<Long>call(reply -> client.client.topology().purgeQueue(queue, reply));
                queued.get(queue).clear();
            }
        }

        /** Sometimes the latest checkpoint is corrupt as well, so that recovery needs the blocks of the previous one. */
        private void crash() {
            broker.disk.crash(random, Loss.values()[random.nextInt(Loss.values().length)]);
            List<String> checkpoints =
                    broker.disk.list().stream().filter(each -> each.sizeBytes() > 1).map(Disk.Entry::name)
                            .filter(name -> name.contains("checkpoint") && !name.endsWith(".new")).sorted().toList();
            if (checkpoints.size() >= 2 && random.nextInt(3) == 0) {
                broker.disk.put(checkpoints.getLast(), new byte[1]);
            }
            held.clear();
            queued.values().forEach(messages -> messages.values().removeIf(each -> !each.durable));
            use(broker.crashAndReopen());
            recoveredBlocks += broker.indexBlocks();
        }

        /** Starts to copy, or ends the move. The transient messages survive the crashes of the target. */
        private void advanceMove() {
            if (!exporting) {
                exporting = true;
                return;
            }
            settle(Outcome.RELEASED);
            queued.values().forEach(messages -> messages.replaceAll(
                    (number, each) -> new Sent(number, true, each.priority, each.ttlMillis, each.delayMillis)));
            client.<Void>asks(client.client::close).result();
            use(broker.moveToNewBroker());
        }

        private void drain() {
            for (int i = 0; i < 2; i++) {
                broker.loops.passTime(TimeUnit.MINUTES.toNanos(2));
                broker.settle();
            }
            for (String queue : QUEUES) {
                queued.get(queue).values().removeIf(each -> each.ttlMillis != Message.NO_TTL);
                assertThat(client.depth(queue)).isEqualTo(queued.get(queue).size());
                consume(queue, null, Integer.MAX_VALUE);
                settle(Outcome.ACCEPTED);
                take(queue, null, queued.get(queue).size());
                settle(Outcome.ACCEPTED);
                assertThat(broker.queue(queue).account().usedBytes()).isZero();
                this.<Long>call(reply -> client.client.topology().deleteQueue(queue, false, true, reply));
            }
            assertThat(broker.messageBytes()).isZero();
            assertThat(broker.indexBlocks()).isZero();
            assertThat(broker.retainedRecords()).isZero();
        }
    }
}
