package io.sluicemq.simulation.move;

import static io.sluicemq.simulation.InvariantViolationError.unless;
import static io.sluicemq.simulation.move.SimulatedShard.VHOST;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.shard.catalog.ShardStatus;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One deterministic run. Shard a starts with the catalog and shard b with the virtual host, and a client tries to publish
 * on every shard. No two shards may ever have an active copy. In the end one shard must deliver each confirmed message
 * once and in order, and the others must keep nothing.
 */
final class MoveSimulation {
    private static final long TICK_NANOS = 1_000_000;
    private static final int MAX_TICKS = 200_000;

    enum Fault {
        CRASH_A,
        CRASH_B,
        CRASH_C,
        CRASH_ALL,
        DISCONNECT,
        CANCEL
    }

    /** The number of moves that were committed. */
    int moves;

    private final RandomGenerator random;
    private final List<SimulatedShard> shards;
    private final Map<SimulatedShard, MoveClient> clients = new LinkedHashMap<>();
    private final TreeSet<Long> confirmed = new TreeSet<>();
    private SimulatedShard holder;
    private boolean publishing = true;
    private long nextId;

    MoveSimulation(long seed) {
        random = new SplittableRandom(seed);
        List<ShardList.Shard> members = Stream.of("a", "b", "c")
                .map(name -> new ShardList.Shard(name, List.of(new LinkUrl(false, name, 1)), false)).toList();
        shards = members.stream().map(each -> new SimulatedShard(new ShardList(each.name(), "a", members), random))
                .toList();
        holder = shards.get(1);
        runUntil("the start", () -> isSettled() && confirmed.size() >= 8);
    }

    /**
     * Moves the virtual host from b to c, and injects one fault.
     *
     * @param step the number of changes of a catalog, copy or disk that precede the fault
     * @return the phase of the move at the fault, or null if the move has fewer steps
     */
    @Nullable
    String interruptMove(Fault fault, int step) {
        CompletableFuture<?> started = shards.getFirst().admin.startMove(VHOST, "c", false);
        runUntil("the intent", started::isDone);
        started.join();
        for (int i = 0; i < step && !isSettled(); i++) {
            String before = progress();
            runUntil("a step", () -> !progress().equals(before) || isSettled());
        }
        String phase = isSettled() ? null : phase();
        inject(fault);
        runUntil("the move", this::isSettled);
        unless(holder.name.equals("c") || (phase != null && phase.startsWith("open")), "a committed move was undone");
        verify();
        return phase;
    }

    private String phase() {
        return (placement(shards.getFirst()).move() == null ? "committed " : "open ") + shards.get(1).state() + " "
                + shards.get(2).state();
    }

    private String progress() {
        return phase() + shards.stream()
                .map(each -> each.replica.state().catalog().revision() + " " + each.disk.syncs()).toList();
    }

    /** Starts moves and drains and injects faults at random, also of the disks. */
    void runRandomly(int actions) {
        for (int i = 0; i < actions; i++) {
            SimulatedShard shard = pick();
            switch (random.nextInt(16)) {
                case 0, 1, 2, 3 -> inject(Fault.values()[random.nextInt(Fault.values().length)]);
                case 4 -> shard.disk.failSync(1 + random.nextInt(8));
                case 5 -> shard.disk.setCapacityBytes(shard.disk.usedBytes() + random.nextInt(40_000));
                case 6 -> shards.forEach(SimulatedShard::repairDisk);
                case 7 -> shard.admin.startDrain(pick().name, false);
                case 8, 9 -> shard.admin.cancelDrain(pick().name);
                default -> shard.admin.startMove(VHOST, pick().name, false);
            }
            for (int ticks = random.nextInt(300); ticks > 0; ticks--) {
                tick();
            }
        }
        shards.forEach(SimulatedShard::repairDisk);
        shards.forEach(each -> each.broker.driveUntil(() -> false, 10_000 * TICK_NANOS)); // a full journal reopens
        for (SimulatedShard each : shards) {
            runUntil("the last move", this::isSettled);
            CompletableFuture<?> cancelled = each.admin.cancelDrain(each.name);
            runUntil("the end of a drain", cancelled::isDone);
        }
        verify();
    }

    private SimulatedShard pick() {
        return shards.get(random.nextInt(shards.size()));
    }

    /** Drains shard b, which must succeed although shards crash and connections break. */
    void drainWithFaults() {
        CompletableFuture<?> started = shards.getFirst().admin.startDrain("b", false);
        runUntil("the request", started::isDone);
        started.join();
        for (int faults = 0; faults < 5; faults++) {
            IntStream.range(0, random.nextInt(100)).forEach(_ -> tick());
            inject(Fault.values()[random.nextInt(Fault.values().length - 1)]);
        }
        runUntil("the drain", () -> !holder.name.equals("b"));
        verify();
    }

    private void inject(Fault fault) {
        switch (fault) {
            case CRASH_A -> shards.get(0).crash();
            case CRASH_B -> shards.get(1).crash();
            case CRASH_C -> shards.get(2).crash();
            case CRASH_ALL -> shards.forEach(SimulatedShard::crash);
            case DISCONNECT -> pick().network.cut(_ -> true);
            case CANCEL -> pick().admin.cancelMove(VHOST);
        }
    }

    private void tick() {
        if (random.nextInt(4) == 0) {
            int from = random.nextInt(shards.size());
            shards.get(from).network.connect(shards.get((from + 1) % shards.size()).network);
        }
        for (SimulatedShard shard : shards) {
            shard.step(TICK_NANOS);
            if (shard.broker.hasFailed()) {
                shard.crash();
            }
            MoveClient client = clients.get(shard);
            if (client == null || client.closed || client.broker != shard.broker) {
                clients.put(shard, new MoveClient(shard.broker, random));
            } else if (publishing && client.isOpen() && random.nextInt(1 + confirmed.size() / 2) == 0) {
                client.publish(nextId++, random.nextInt(3000), confirmed::add);
            }
        }
        List<SimulatedShard> active = shards.stream()
                .filter(each -> each.state().equals("ACTIVE") || requireNonNull(clients.get(each)).isOpen()).toList();
        unless(active.size() <= 1, "the virtual host has two holders: %s", this);
        if (!active.isEmpty() && !active.contains(holder)) {
            holder = active.getFirst();
            moves++;
        }
    }

    private static Placement placement(SimulatedShard shard) {
        return requireNonNull(shard.replica.placements().get(VHOST));
    }

    /** Whether all shards are connected and agree on the holder, which has the only copy and serves it. */
    private boolean isSettled() {
        return holder.replica.refusal(VHOST) == null && shards.stream()
                .allMatch(each -> each.replica.statuses().values().stream().filter(ShardStatus::confirmed).count()
                        == shards.size()
                        && each.replica.state().catalog().equals(holder.replica.state().catalog())
                        && each.state().equals(each.equals(holder) ? "ACTIVE" : "NONE"));
    }

    private void runUntil(String subject, BooleanSupplier condition) {
        for (int ticks = 0; !condition.getAsBoolean(); ticks++) {
            unless(ticks < MAX_TICKS, "%s does not end: %s", subject, this);
            tick();
        }
    }

    private void verify() {
        int before = confirmed.size();
        runUntil("the wait for a confirm", () -> isSettled() && confirmed.size() > before);
        publishing = false;
        for (SimulatedShard other : shards) {
            if (!other.equals(holder)) {
                runUntil("the release of the records on " + other.name, () -> other.broker.retained() == 0);
                runUntil("the release of the memory on " + other.name,
                        () -> other.broker.counters().messageBytes() == 0);
            }
        }
        if (random.nextBoolean()) {
            holder.crash();
            tick();
        }
        runUntil("a connection", () -> requireNonNull(clients.get(holder)).isOpen());
        holder.broker.drive();
        List<Long> delivered = LongStream.generate(this::take).takeWhile(id -> id >= 0).boxed().toList();
        unless(delivered.stream().filter(confirmed::contains).toList().equals(List.copyOf(confirmed)),
                "confirmed %s, but delivered %s", confirmed, delivered);
    }

    private long take() {
        CompletableFuture<Long> id = requireNonNull(clients.get(holder)).take();
        unless(holder.broker.driveUntil(id::isDone, MAX_TICKS * TICK_NANOS), "a get has no response");
        return id.join();
    }

    @Override
    public String toString() {
        return shards.stream()
                .map(each -> "\n  " + each.name + ": " + each.copies() + ", " + each.replica.state().catalog()
                        + ", " + each.broker)
                .collect(Collectors.joining());
    }
}
