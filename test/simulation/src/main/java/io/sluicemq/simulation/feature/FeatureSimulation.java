package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageTrace;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.broker.feature.move.MoveMemoryLimitException;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.simulation.SimulatedBroker;
import io.sluicemq.simulation.SimulationProfile;
import io.sluicemq.simulation.feature.FailingBacklogScenario.Failure;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One deterministic run of addresses, XA, streams, last-value queues, duplicate IDs, deferral, delays, consumer timeouts, rate limits and policies.
 * Each feature has a {@link FeatureWorkload} with its own queues and oracle. They share a broker, and the seed
 * chooses its profile, the schedule, checkpoints, disk faults, crashes and moves to another broker.
 */
public final class FeatureSimulation {

    /** Longer than every timeout that a workload configures. */
    private static final long QUIET_NANOS = 300_000_000;
    /** With this much message memory, the broker must refuse neither a search of the history nor an import. */
    private static final long AMPLE_MEMORY_BYTES = 1 << 20;
    /** An export may use the whole budget, so the broker must not refuse it with this much. */
    private static final long EXPORT_MEMORY_BYTES = 128 << 10;

    final RandomGenerator random;
    final SimulationProfile profile;
    private final long seed;
    private final Map<FeatureEvent, Long> events;
    private final PolicyWorkload policies;
    private final List<FeatureWorkload> workloads;
    private @Nullable SimulatedBroker broker;
    private SimulatedDisk disk = new SimulatedDisk();
    private long generation;
    private long limitedGeneration = -1;
    private long step;
    private boolean keepsHistory;
    /** The move that copies while the workloads run, or null. */
    private @Nullable SimulatedExport export;

    /** @param events receives the counts of this run */
    FeatureSimulation(long seed, Map<FeatureEvent, Long> events) {
        this.seed = seed;
        this.events = events;
        this.keepsHistory = seed % 3 == 0;
        random = new SplittableRandom(seed);
        profile = SimulationProfile.of(random);
        policies = new PolicyWorkload(this);
        workloads = List.of(
                new XaWorkload(this), new LastValueWorkload(this), new DuplicateIdWorkload(this),
                new DeferralWorkload(this), new ConsumerTimeoutWorkload(this), new SpoolWorkload(this),
                new MessageOperationWorkload(this), new AddressWorkload(this), new RateLimitWorkload(this),
                new StreamWorkload(this), new DelayWorkload(this), new FairWorkload(this),
                new FailingKeyWorkload(this), policies);
    }

    /** Runs consecutive seeds, prints each failure and the counts, and returns whether all seeds passed. */
    public static boolean runAll(long first, long seeds, long steps, boolean continuesAfterFailure) {
        Map<FeatureEvent, Long> events = new EnumMap<>(FeatureEvent.class);
        boolean passed = true;
        for (long seed = first; seed < first + seeds && (passed || continuesAfterFailure); seed++) {
            try {
                new FeatureSimulation(seed, events).run(steps);
            } catch (AssertionError e) {
                e.printStackTrace(System.out);
                passed = false;
            }
        }
        System.out.println(events);
        return passed;
    }

    /** Throws an error with the replay command on the first violation. */
    void run(long steps) {
        try {
            open(0);
            workloads.forEach(FeatureWorkload::connect);
            for (step = 0; step < steps; step++) {
                step();
            }
            // A broker with a failed journal must restart first, which ends its export.
            if (export != null && !broker().hasFailed()) {
                move();
            }
            verify();
            // Publishes to the queues that were drained first may have waited for the memory of the later ones.
            verify();
            workloads.forEach(FeatureWorkload::finish);
            endHistory();
            checkNothingRetained();
            // Nothing that was acknowledged may return.
            crash();
            verify();
            checkNothingRetained();
            failBacklog();
        } catch (RuntimeException | AssertionError e) {
            throw new AssertionError("FAILED: seed " + seed + ", step " + step + ": " + rootCause(e) + "\n  " + profile
                    + "\n  repeat with: test/run simulate --features --seed " + seed + " --steps " + steps, e);
        }
    }

    /** Only two of ten seeds do this, because it takes about as long as the rest of a run. */
    private void failBacklog() {
        Failure[] failures = Failure.values();
        int turn = Math.floorMod(seed - 1, 10);
        if (turn < failures.length) {
            new FailingBacklogScenario(failures[turn], profile, random).run();
        }
    }

    /** The queues are empty, so only an incomplete trace may end in one. Turning the history off releases its records. */
    private void endHistory() {
        if (!keepsHistory) {
            return;
        }
        for (MessageTrace trace : traceAll()) {
            boolean stored = trace.states().containsValue("ready") || trace.states().containsValue("unacknowledged");
            unless(!stored || !trace.complete(), "the history lacks a removal: %s", trace);
            count(FeatureEvent.COMPLETE_TRACES, trace.complete() ? 1 : 0);
        }
        keepsHistory = false;
        await(broker(), broker().engine.addressSettings(settings()));
    }

    /** The smallest memory budgets refuse a search of a long history, and then nothing is traced. */
    private List<MessageTrace> traceAll() {
        try {
            return await(broker(), broker().engine.operations(null).trace(MessageOperationWorkload.OPERATOR, "/",
                    new HistoryQuery(Set.of(), "", 0, Long.MAX_VALUE, "", 100))).messages();
        } catch (CompletionException e) {
            if (profile.memoryBytes() < AMPLE_MEMORY_BYTES
                    && e.getCause() instanceof OperationRejectedException rejected
                    && rejected.error() instanceof BrokerError.Unavailable) {
                return List.of();
            }
            throw e;
        }
    }

    private void checkNothingRetained() {
        broker().driveUntil(() -> broker().retained() == 0, 5 * QUIET_NANOS);
        unless(broker().retained() == 0, "%d records are kept for empty queues: %s", broker().retained(),
                broker().counters());
        broker().awaitEmptyAccounts();
    }

    private void open(long nowNanos) {
        open(nowNanos, profile);
    }

    private void open(long nowNanos, SimulationProfile plan) {
        try {
            broker = new SimulatedBroker(disk, plan, config -> config.withAddressSettings(settings()), loop -> loop,
                    nowNanos, new SplittableRandom(random.nextLong()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    AddressSettings settings() {
        List<AddressRule> rules = new ArrayList<>(workloads.stream().flatMap(each -> each.rules().stream()).toList());
        if (keepsHistory) {
            rules.add(AddressRule.of("#").with(AddressConfigKeys.HISTORY_MAX_SIZE, 1L << 20));
        }
        return new AddressSettings(rules, SlowConsumerTopicRules.NONE, Map.of("/", policies.current()));
    }

    private void step() {
        if (export != null && !broker().hasFailed()) {
            try {
                export.poll(random);
            } catch (CompletionException e) {
                requireRefusalForMemory(e, EXPORT_MEMORY_BYTES);
                export.close();
                export = null;
            }
        }
        if (broker().hasFailed() ? random.nextInt(30) == 0 : random.nextInt(100) == 0) {
            injectFault();
            return;
        }
        int choice = random.nextInt(120);
        if (choice < profile.loopTurns()) {
            broker().stepLoop();
        } else if (choice < profile.loopTurns() + profile.workerTurns()) {
            broker().stepWorker();
        } else if (random.nextInt(8) == 0) {
            broker().loops.passTime(random.nextInt(random.nextInt(10) == 0 ? 60_000_000 : 1_500_000));
        } else if (random.nextInt(20) == 0) {
            broker().drive();
        } else {
            // An XA branch needs several actions, so that workload gets a larger share.
            (random.nextInt(4) == 0 ? workloads.getFirst() : pick(workloads)).act();
        }
    }

    private void injectFault() {
        switch (broker().hasFailed() ? 0 : random.nextInt(18)) {
            case 0, 1, 2, 3 -> crash();
            case 4 -> disk.failSync(1 + random.nextInt(3));
            case 5 -> disk.failWrite(1 + random.nextInt(5));
            case 6 -> {
                limitedGeneration = generation;
                disk.setCapacityBytes(disk.usedBytes() + random.nextInt(80_000));
            }
            case 7, 8 -> disk.setCapacityBytes(Long.MAX_VALUE);
            case 9, 10, 11 -> verify();
            case 16, 17 -> {
                if (export == null && random.nextInt(3) > 0) {
                    export = new SimulatedExport(broker());
                } else {
                    move();
                }
            }
            default -> broker().engine.checkpoint();
        }
    }

    private void repairDisk() {
        disk.setCapacityBytes(Long.MAX_VALUE);
        disk.failSync(Integer.MAX_VALUE);
        disk.failWrite(Integer.MAX_VALUE);
    }

    private void crash() {
        export = null;
        boolean duringRecovery;
        do {
            generation++;
            count(FeatureEvent.CRASHES, 1);
            disk.crash(random, pick(List.of(Loss.values())));
            repairDisk();
            open(nanoTime() + 5_000_000);
            duringRecovery = random.nextInt(5) == 0;
            for (int i = duringRecovery ? random.nextInt(30) : 0; i > 0; i--) {
                broker().stepWorker();
                broker().stepLoop();
            }
        } while (duringRecovery);
        workloads.forEach(FeatureWorkload::connect);
        if (random.nextInt(3) == 0) {
            verify();
        }
    }

    /** Moves the virtual host to a new broker. For the oracles this is a crash, so it must keep all that a crash does. */
    private void move() {
        repairDisk();
        SimulatedBroker source = broker();
        SimulatedExport pieces = export == null ? new SimulatedExport(source) : export;
        export = null;
        long epoch = generation + 1;
        VirtualHostStore from = source.engine.virtualHostStore(Runnable::run);
        try {
            freezeAndExport(from, pieces, epoch);
        } catch (CompletionException e) {
            requireRefusalForMemory(e, EXPORT_MEMORY_BYTES);
            // The source of a cancelled move must still have everything.
            pieces.close();
            await(source, from.activate("/", epoch));
            crash();
            return;
        }
        generation++;
        try {
            importInto(profile, pieces.all(), epoch);
        } catch (CompletionException e) {
            requireRefusalForMemory(e, AMPLE_MEMORY_BYTES);
            // An operator would add memory.
            importInto(profile.withMemoryBytes(AMPLE_MEMORY_BYTES), pieces.all(), epoch);
        }
        workloads.forEach(FeatureWorkload::connect);
    }

    private void freezeAndExport(VirtualHostStore from, SimulatedExport pieces, long epoch) {
        SimulatedBroker source = broker();
        pieces.endPass();
        source.expectClientFailures();
        await(source, from.freeze("/", epoch));
        long messages = await(source, from.measure("/")).messages();
        pieces.readPiece();
        // Meanwhile, compaction moves the records and the timers become due.
        await(source, source.engine.finalCheckpoint());
        source.driveUntil(() -> false, 20 * QUIET_NANOS);
        pieces.endPass();
        count(FeatureEvent.MESSAGES_EXPORTED, messages);
    }

    /** The positions in one index block can exceed the smallest budgets. Any other failure of a move is rethrown. */
    private void requireRefusalForMemory(CompletionException failure, long sufficientBytes) {
        if (profile.memoryBytes() >= sufficientBytes || !(rootCause(failure) instanceof MoveMemoryLimitException)) {
            throw failure;
        }
    }

    private static Throwable rootCause(Throwable failure) {
        return failure.getCause() instanceof Throwable cause ? rootCause(cause) : failure;
    }

    /** Replaces the broker with one that has an empty disk, and activates the exported virtual host there. */
    private void importInto(SimulationProfile target, List<byte[]> pieces, long epoch) {
        disk = new SimulatedDisk();
        open(nanoTime() + 5_000_000, target);
        VirtualHostStore to = broker().engine.virtualHostStore(Runnable::run);
        await(broker(), to.delete("/"));
        VirtualHostStore.Import copy = to.beginImport("/", epoch, epoch);
        for (byte[] piece : pieces) {
            int split = random.nextInt(piece.length);
            await(broker(), copy.write(Arrays.copyOf(piece, split)));
            await(broker(), copy.write(Arrays.copyOfRange(piece, split, piece.length)));
        }
        await(broker(), copy.finish());
        await(broker(), to.activate("/", epoch));
    }

    static <T> T await(SimulatedBroker broker, CompletableFuture<T> step) {
        unless(broker.driveUntil(step::isDone, 200 * QUIET_NANOS), "an operation does not end; %s", broker);
        return step.join();
    }

    private void verify() {
        repairDisk();
        // The journal notices only periodically that a full disk has space again.
        broker().driveUntil(() -> false, 10 * QUIET_NANOS);
        if (broker().hasFailed()) {
            crash();
        }
        limitedGeneration = -1;
        workloads.forEach(FeatureWorkload::verify);
    }

    /** Runs until every timer of the workloads has expired and the broker is idle. */
    void quiesce() {
        broker().drive();
        broker().loops.passTime(QUIET_NANOS);
        broker().drive();
    }

    SimulatedBroker broker() {
        return Objects.requireNonNull(broker);
    }

    /** Returns whether the disk has been nearly full since the last crash or verification, which both free it. */
    boolean wasDiskLimited() {
        return limitedGeneration == generation;
    }

    /** Returns the number of crashes so far. */
    long generation() {
        return generation;
    }

    long nanoTime() {
        return broker().loops.nanoTime();
    }

    void count(FeatureEvent event, long times) {
        events.merge(event, times, Long::sum);
    }

    <T> T pick(List<T> values) {
        return values.get(random.nextInt(values.size()));
    }
}
