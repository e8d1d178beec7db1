package io.sluicemq.simulation.move;

import static io.sluicemq.simulation.InvariantViolationError.unless;
import static io.sluicemq.simulation.move.SimulatedShard.VHOST;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.shard.catalog.ShardStatus;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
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
 * and consume on every shard, also during a copy. No two shards may ever have an active copy, and no acknowledged message
 * may return. In the end one shard must deliver each other confirmed message once and in order, and the other shards must
 * keep nothing. Only a crash of the holder may lose a transient message.
 */
final class MoveSimulation {
    private static final long TICK_NANOS = 1_000_000;
    /** A client acts once in this many ticks on average. */
    private static final int LOAD_TICKS = 8;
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
    /** The confirmed messages that need not arrive: they were delivered, or were transient when their holder crashed. */
    private final Set<Long> optional = new HashSet<>();
    private final Set<Long> acknowledged = new HashSet<>();
    /** The number of messages that the clients try to keep in the queue. */
    private final int backlog;
    private @Nullable SimulatedShard isolated;
    private SimulatedShard holder;
    private boolean publishing = true;
    private long nextId;

    /** @param backlog above about 50, the queue has index blocks */
    MoveSimulation(long seed, int backlog) {
        this.backlog = backlog;
        random = new SplittableRandom(seed);
        List<ShardList.Shard> members = Stream.of("a", "b", "c")
                .map(name -> new ShardList.Shard(name, List.of(new LinkUrl(false, name, 1)), false)).toList();
        shards = members.stream().map(each -> new SimulatedShard(new ShardList(each.name(), "a", members), random))
                .toList();
        holder = shards.get(1);
        runUntil("the start", () -> isSettled() && confirmed.size() >= backlog);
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

    /** Cuts the catalog shard off during the copy. The virtual host must keep serving, and move after a new request. */
    void loseCatalogDuringCopy() {
        SimulatedShard target = shards.get(2);
        CompletableFuture<?> started = shards.getFirst().admin.startMove(VHOST, target.name, false);
        runUntil("the intent", started::isDone);
        long syncs = target.disk.syncs();
        runUntil("the copy", () -> target.disk.syncs() > syncs);
        isolated = shards.getFirst();
        crash(isolated);
        MoveClient client = requireNonNull(clients.get(holder));
        int before = confirmed.size();
        for (int ticks = 0; ticks < 3000; ticks++) {
            tick();
            unless(client.isOpen() && holder.replica.refusal(VHOST) == null, "the virtual host is closed: %s", this);
        }
        unless(confirmed.size() > before, "nothing was confirmed without the catalog");
        unless(target.broker.counters().messageBytes() == 0, "the target keeps its import");
        isolated = null;
        runUntil("the cancellation", this::isSettled);
        unless(client.isOpen(), "the cancellation has closed a client");
        shards.getFirst().admin.startMove(VHOST, target.name, false);
        runUntil("the second move", () -> holder.equals(target));
        verify();
    }

    private void crash(SimulatedShard shard) {
        if (shard.equals(holder)) {
            LongStream.range(0, nextId).filter(id -> !isPersistent(id)).forEach(optional::add);
        }
        shard.crash();
    }

    private static boolean isPersistent(long id) {
        return id % 3 > 0;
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
            case CRASH_A -> crash(shards.get(0));
            case CRASH_B -> crash(shards.get(1));
            case CRASH_C -> crash(shards.get(2));
            case CRASH_ALL -> shards.forEach(this::crash);
            case DISCONNECT -> pick().network.cut(_ -> true);
            case CANCEL -> pick().admin.cancelMove(VHOST);
        }
    }

    private void tick() {
        if (random.nextInt(4) == 0) {
            int from = random.nextInt(shards.size());
            List<SimulatedShard> ends = List.of(shards.get(from), shards.get((from + 1) % shards.size()));
            if (isolated == null || !ends.contains(isolated)) {
                ends.getFirst().network.connect(ends.getLast().network);
            }
        }
        for (SimulatedShard shard : shards) {
            shard.step(TICK_NANOS);
            if (shard.broker.hasFailed()) {
                crash(shard);
            }
            MoveClient client = clients.get(shard);
            if (client == null || client.closed || client.broker != shard.broker) {
                clients.put(shard, new MoveClient(shard.broker, random));
            } else if (publishing && client.isOpen()) {
                act(client);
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

    private void act(MoveClient client) {
        boolean filling = confirmed.size() < backlog;
        if (!filling && random.nextInt(LOAD_TICKS) > 0) {
            return;
        }
        if (confirmed.size() - acknowledged.size() <= backlog || random.nextInt(3) == 0) {
            long id = nextId++;
            client.publish(id, random.nextInt(3000), isPersistent(id), confirmed::add);
        } else {
            client.consume(id -> {
                unless(!acknowledged.contains(id), "message %d has returned after its acknowledgement", id);
                optional.add(id);
            }, acknowledged::add);
        }
    }

    private static Placement placement(SimulatedShard shard) {
        return requireNonNull(shard.replica.placements().get(VHOST));
    }

    /** Whether all shards are connected and agree on the holder, which has the only copy and serves it. */
    private boolean isSettled() {
        return holder.replica.refusal(VHOST) == null && placement(holder).move() == null && shards.stream()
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
            crash(holder);
            tick();
        }
        runUntil("a connection", () -> requireNonNull(clients.get(holder)).isOpen());
        holder.broker.drive();
        List<Long> delivered = LongStream.generate(this::take).takeWhile(id -> id >= 0).boxed().toList();
        List<Long> expected = confirmed.stream()
                .filter(id -> !acknowledged.contains(id) && (!optional.contains(id) || delivered.contains(id)))
                .toList();
        unless(delivered.stream().filter(confirmed::contains).toList().equals(expected),
                "expected %s, but delivered %s", expected, delivered);
        shards.forEach(each -> each.broker.awaitEmptyAccounts());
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
