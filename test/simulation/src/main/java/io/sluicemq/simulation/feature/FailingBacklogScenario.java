package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;
import static io.sluicemq.simulation.SimulatedMessageFormat.KEYS;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.EngineInspector;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.simulation.SimulatedBroker;
import io.sluicemq.simulation.SimulatedMessageFormat;
import io.sluicemq.simulation.SimulationProfile;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/**
 * Thousands of jobs of one key fail, which is more than the shared broker of a {@link FeatureSimulation} can hold, so
 * this has a broker of its own. The objects that the queue retains must not grow with their number, and at most one of
 * them may overtake a quiet job, also after a crash.
 */
final class FailingBacklogScenario {
    enum Failure {
        /** A worker without a prefetch limit takes all jobs and disconnects. */
        CRASHING_WORKER(16 << 20),
        /** Each job is returned, and waits for a long redelivery delay. */
        DELAYED_RETRY(1 << 20);

        private final long memoryBytes;

        Failure(long memoryBytes) {
            this.memoryBytes = memoryBytes;
        }
    }

    private static final String QUEUE = "jobs";
    /** More than a queue keeps on the heap of any kind of message. */
    private static final int JOBS_PER_ROUND = 1500;
    private static final int JOBS_PER_BATCH = 50;
    private static final Duration DELAY = Duration.ofMinutes(5);

    private final Failure failure;
    private final SimulationProfile profile;
    private final RandomGenerator random;
    private final SimulatedDisk disk = new SimulatedDisk();
    private final Set<Long> stored = new HashSet<>();
    private SimulatedBroker broker;
    private FeatureClient client;
    private long sent;

    FailingBacklogScenario(Failure failure, SimulationProfile profile, RandomGenerator random) {
        this.failure = failure;
        this.profile = profile.withMemoryBytes(failure.memoryBytes);
        this.random = random;
        this.broker = open(0);
        this.client = connect();
    }

    private SimulatedBroker open(long nowNanos) {
        // The default policy pages out the messages beyond this limit.
        AddressRule rule = AddressRule.of(QUEUE).with(AddressConfigKeys.MAX_SIZE_MESSAGES, 50L)
                .with(AddressConfigKeys.FAIRNESS_KEY, SimulatedMessageFormat.KEY);
        AddressSettings settings = new AddressSettings(List.of(failure == Failure.CRASHING_WORKER
                ? rule
                : rule.with(AddressConfigKeys.REDELIVERY_DELAY, DELAY).with(AddressConfigKeys.IN_FLIGHT_PER_KEY, 50L)),
                SlowConsumerTopicRules.NONE, Map.of());
        try {
            return new SimulatedBroker(disk, profile, config -> config.withAddressSettings(settings), loop -> loop,
                    nowNanos, new SplittableRandom(random.nextLong()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private FeatureClient connect() {
        return new FeatureClient(broker, broker.loops.get(random.nextInt(broker.loops.size())));
    }

    void run() {
        client.<QueueStatus>await("a declaration", done -> client.session.topology()
                .declareQueue(new QueueSpec(QUEUE, true, false, false, Map.of()), client.expect(done)));
        long before = objectsAfterRound();
        long after = objectsAfterRound();
        checkQuietJob();
        unless(after - before < JOBS_PER_ROUND / 2, "%s: %d more jobs raised the objects of the queue from %d to %d",
                failure, JOBS_PER_ROUND, before, after);

        disk.crash(random, Loss.ALL);
        broker = open(broker.loops.nanoTime());
        client = connect();
        checkQuietJob();

        new FeatureWorker(client, QUEUE, JOBS_PER_BATCH, delivery -> {
            stored.remove(idOf(delivery));
            settle(delivery, Delivery.Outcome.ACCEPTED);
        });
        unless(broker.driveUntil(stored::isEmpty, 2 * DELAY.toNanos()), "%s: %d jobs are lost", failure, stored.size());
    }

    private long objectsAfterRound() {
        List<Delivery> taken = new ArrayList<>();
        for (int i = 0; i < JOBS_PER_ROUND; i += JOBS_PER_BATCH) {
            send(FailingKeyWorkload.FAILING_KEY, JOBS_PER_BATCH);
        }
        FeatureWorker worker = new FeatureWorker(client, QUEUE, 0, delivery -> {
            delivery.releaseMessage();
            if (failure == Failure.CRASHING_WORKER) {
                taken.add(delivery);
            } else {
                settle(delivery, Delivery.Outcome.REQUEUED);
            }
        });
        broker.drive();
        worker.cancel(() -> {});
        broker.drive();
        for (int i = 0; i < taken.size(); i += JOBS_PER_BATCH) {
            taken.subList(i, Math.min(taken.size(), i + JOBS_PER_BATCH))
                    .forEach(each -> settle(each, Delivery.Outcome.REQUEUED));
            broker.drive();
        }
        broker.driveUntil(() -> false, Duration.ofSeconds(1).toNanos());
        return RetainedObjectCounter.count(new EngineInspector(broker.engine).queues().getFirst());
    }

    private void settle(Delivery delivery, Delivery.Outcome outcome) {
        client.loop.execute(() -> delivery.settle(outcome));
    }

    private static long idOf(Delivery delivery) {
        long id = SimulatedMessageFormat.id(delivery.message());
        delivery.releaseMessage();
        return id;
    }

    /** Returns the ID of the last job once all are confirmed. */
    private long send(int key, int jobs) {
        int expected = stored.size() + jobs;
        client.loop.run(() -> {
            for (int i = 0; i < jobs; i++) {
                TrackedMessage job = new TrackedMessage(++sent * KEYS + key, QUEUE, 0, 0, 0);
                var completion = client.completion(() -> stored.add(job.id), client::onUnexpected);
                client.session.producers().publish(job.toMessage(), completion);
                completion.seal();
            }
        });
        unless(broker.driveUntil(() -> stored.size() == expected, Duration.ofSeconds(10).toNanos()),
                "%s: a job of key %d is not accepted behind %d others", failure, key, stored.size());
        return sent * KEYS + key;
    }

    /** The clock stands still, so the job cannot wait for the end of a delay. */
    private void checkQuietJob() {
        long quiet = send(FailingKeyWorkload.QUIET_KEY, 1);
        List<Long> order = new ArrayList<>();
        List<Delivery> later = new ArrayList<>();
        FeatureWorker worker = new FeatureWorker(client, QUEUE, 1, delivery -> {
            long id = idOf(delivery);
            if (order.contains(quiet) || order.size() > JOBS_PER_BATCH) {
                later.add(delivery);
            } else {
                order.add(id);
                settle(delivery, id == quiet ? Delivery.Outcome.ACCEPTED : Delivery.Outcome.REQUEUED);
            }
        });
        broker.drive();
        unless(order.contains(quiet) && order.size() <= 2, "%s: a quiet job %s after %d other deliveries", failure,
                order.contains(quiet) ? "is delivered" : "still waits",
                order.stream().filter(id -> id != quiet).count());
        stored.remove(quiet);
        worker.cancel(() -> later.forEach(each -> settle(each, Delivery.Outcome.REQUEUED)));
        broker.driveUntil(() -> false, Duration.ofSeconds(1).toNanos()); // the acknowledgement becomes durable
    }
}
