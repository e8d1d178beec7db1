package io.sluicemq.simulation.cluster;

import io.sluicemq.simulation.LivenessPhase;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.replica.EpochEndedException;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedFaultException;
import io.sluicemq.testkit.ClusterHistory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Runs three replicas and their engines through seeded faults, then heals the cluster and checks the history. */
public final class ClusterSimulation {
    private static final int MEMBERS = 3;
    private static final int MAX_HEALING_STEPS = 100_000;
    private static final int STEPS_PER_AUDIT = 50;

    /**
     * The work that one or more runs have done.
     *
     * @param incompleteCopies the catch-ups that have been interrupted after they had deleted a file
     */
    public record Totals(long epochs, long entries, long confirmed, long incompleteCopies) {
        Totals plus(Totals other) {
            return new Totals(epochs + other.epochs, entries + other.entries, confirmed + other.confirmed,
                    incompleteCopies + other.incompleteCopies);
        }
    }

    final SplittableRandom random;
    final ClusterHistory history = new ClusterHistory();
    final SimulatedConsensus log = new SimulatedConsensus(this);
    final PlantedFault fault;
    /** Whether the cluster starts from the journal of a single broker, which ends in recycled segments. */
    final boolean adoptsJournal;
    /** Whether a member that catches up has only the space that its source takes. */
    final boolean hasSmallDisks;

    /** The innermost running worker. */
    String worker = "";

    long nanos = TimeUnit.SECONDS.toNanos(1);
    long steps;
    int epochs;
    int incompleteCopies;

    private final List<SimulatedMember> members = new ArrayList<>();
    private final int faultySteps;
    /** Kept here, because a blocked journal worker catches whatever a nested step throws. */
    private Throwable violation;

    private ClusterSimulation(long seed, int faultySteps, PlantedFault fault) {
        this.random = new SplittableRandom(seed);
        this.faultySteps = faultySteps;
        this.fault = fault;
        this.adoptsJournal = seed % 3 == 0;
        this.hasSmallDisks = seed % 2 != 0;
    }

    /** Throws an {@link AssertionError} whose root cause is the first violation. */
    public static Totals run(long seed, int steps, PlantedFault fault) {
        try {
            return new ClusterSimulation(seed, steps, fault).run();
        } catch (IOException | RuntimeException | AssertionError e) {
            throw new AssertionError(
                    "replay with: test/run simulate-cluster --seeds 1 --seed " + seed + " --steps " + steps
                            + " --plant " + fault,
                    e);
        }
    }

    private Totals run() throws IOException {
        for (int i = 0; i < MEMBERS; i++) {
            members.add(new SimulatedMember(this, i));
        }
        log.elect(0);
        runUntil(() -> steps >= faultySteps && !log.hasDelayed());
        crashAll();
        SimulatedMember leader = members.get(log.leader);
        runUntil(() -> leader.engine != null && leader.engine.client != null && leader.engine.client.isIdle());
        leader.engine.client.drain();
        runUntil(leader.engine.client::isIdle);
        long confirmed = history.verify();
        runUntil(() -> members.stream().allMatch(member -> member.replica.isComplete()));
        compareReplicas();
        leader.engine.awaitEmptyAccounts(new LivenessPhase(() -> {
            long end = steps + STEPS_PER_AUDIT;
            runUntil(() -> steps >= end);
        }, () -> nanos));
        return new Totals(epochs, log.committed.size(), confirmed, incompleteCopies);
    }

    /** True once in so many calls, until healing starts. */
    boolean injects(int oneIn) {
        return steps < faultySteps && random.nextInt(oneIn) == 0;
    }

    void runUntil(BooleanSupplier done) {
        while (violation == null && !done.getAsBoolean()) {
            try {
                step();
            } catch (IOException | RuntimeException | AssertionError e) {
                onError(e);
            }
        }
        if (violation != null) {
            throw new AssertionError("violation at step " + steps, violation);
        }
    }

    void onError(Throwable error) {
        boolean injected = error instanceof EpochEndedException || SimulatedFaultException.caused(error);
        if (!injected && violation == null) {
            violation = error;
        }
    }

    private void step() throws IOException {
        ClusterHistory.check(++steps < 2L * faultySteps + MAX_HEALING_STEPS, "service did not resume", steps);
        nanos += random.nextLong(TimeUnit.MILLISECONDS.toNanos(10));
        log.step();
        SimulatedMember member = members.get(random.nextInt(MEMBERS));
        if (!injects(100)) {
            (random.nextBoolean() ? member : members.get(log.leader)).step();
            return;
        }
        switch (random.nextInt(20)) {
            case 0, 1 -> elect();
            case 2, 3, 4 -> member.crash();
            case 5 -> crashAll();
            case 6, 7 -> member.failDisk();
            case 8, 9, 10, 11 -> member.partition();
            default -> member.catchUpFrom(anyMember());
        }
    }

    private void crashAll() throws IOException {
        for (SimulatedMember member : members) {
            member.crash();
        }
        elect();
    }

    /** A member that is incomplete runs no consensus server. */
    private void elect() {
        int node = random.nextInt(MEMBERS);
        for (int tried = 1; !members.get(node).replica.isComplete(); tried++) {
            ClusterHistory.check(tried < MEMBERS, "no member has a complete journal", steps);
            node = (node + 1) % MEMBERS;
        }
        log.elect(node);
    }

    SimulatedMember anyMember() {
        return members.get(random.nextInt(MEMBERS));
    }

    private void compareReplicas() throws IOException {
        SimulatedDisk first = members.getFirst().files;
        for (SimulatedMember member : members) {
            member.apply(log.committed.size());
            member.replica.flush();
            Set<String> documents = member.replica.documents().keySet();
            ClusterHistory.check(documents.containsAll(history.documents), "a document was lost", documents);
            ClusterHistory.check(member.files.list().equals(first.list()), "replicas differ", member.files.list());
            for (Disk.Entry file : first.list()) {
                boolean equal = Arrays.equals(member.files.content(file.name()), first.content(file.name()));
                ClusterHistory.check(equal, "replicas differ", file);
            }
        }
    }
}
