package io.sluicemq.simulation.link;

import io.sluicemq.api.session.XaId;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.SimulationProfile;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * One deterministic run of shards with home queues, under crashes, cuts and disk faults. Each confirmed message must be
 * consumed exactly once and, unless the run also moves the homes, in the order of its producer.
 */
public final class HomeSimulation extends SimulatedBrokers {

    /** Has one consumer at a time, which moves between the shards. */
    static final String ROVING = "home.roving";
    static final String SINGLE_ACTIVE = "home.single-active";
    static final String GROUPED = "home.grouped";
    /** Has selectors, browsers and gets, and so no order. */
    static final String WORK = "home.work";
    static final List<String> QUEUES = List.of(ROVING, SINGLE_ACTIVE, GROUPED, WORK);

    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(40);

    /** The largest body of the workload, with room for its header and the path of its links. */
    private static final long MAX_MESSAGE_BYTES = 2500;

    private record Sequence(String queue, int producer, String group) {}

    final TransferLedger ledger;
    /** The prepared XA branches that must commit. */
    final Set<XaId> committing = new HashSet<>();

    /** A client on another shard can find a branch, and roll it back, before its owner has decided. */
    final Set<XaId> rollingBack = new HashSet<>();
    /** The shard that has the consumer of {@link #ROVING}, or -1. */
    int rovingShard = -1;
    int branches;

    private final int shards;
    private final boolean movesHomes;
    private final boolean rejects;
    private final Map<Integer, HomeWorkload> clients = new TreeMap<>();
    private final Map<Long, Sequence> unprocessed = new HashMap<>();
    private final Map<Sequence, Long> lastProcessed = new HashMap<>();
    private AddressSettings settings = AddressSettings.NONE;
    private int home;
    private long remote;
    private int crashes;
    private int cuts;

    private HomeSimulation(long seed) {
        super(seed);
        BridgeLayout layout = BridgeLayout.ofShards(seed);
        shards = layout.brokers();
        ledger = new TransferLedger(layout);
        movesHomes = Math.floorMod(seed, 4) == 0;
        rejects = Math.floorMod(seed, 5) == 2;
    }

    /** @throws AssertionError with a replay command and the brokers' states; its root cause is the violation */
    public static BridgeSimulation.Totals run(long seed, int steps) {
        HomeSimulation simulation = new HomeSimulation(seed);
        try {
            simulation.start();
            simulation.runWorkload(steps);
            simulation.finish();
            return new BridgeSimulation.Totals(simulation.remote, simulation.crashes, simulation.cuts);
        } catch (RuntimeException | AssertionError e) {
            throw simulation.failure("repeat with: test/run simulate-links --homes --seeds 1 --seed " + seed
                    + " --steps " + steps + "\nthe home is broker " + simulation.home, e);
        }
    }

    @Override
    ShardList shardList(int broker) {
        return shardList(broker, shards, _ -> false);
    }

    @Override
    void onStarted(SimulatedNode node) {
        clients.put(node.index, new HomeWorkload(this, node));
    }

    /** Selectors can keep a queue full. Meanwhile, idle credit rotates, and a link retries a rejected message. */
    @Override
    boolean mayRotateCredit() {
        return nodes.stream()
                .anyMatch(node -> node.blocksProducers() || rejects && node.hasQueueWithLessFree(MAX_MESSAGE_BYTES));
    }

    void onPublished(long id, String queue, int producer, String group) {
        if (!queue.equals(WORK) && !movesHomes) {
            unprocessed.put(id, new Sequence(queue, producer, group));
        }
    }

    /** A consumer processes its messages in the order of their delivery. Only the first time counts. */
    void onProcessed(long id, int shard) {
        remote += shard == home ? 0 : 1;
        if (unprocessed.remove(id) instanceof Sequence sequence
                && lastProcessed.put(sequence, id) instanceof Long last) {
            InvariantViolationError.unless(
                    last < id, "out of order: %d follows %d in %s on broker %d", id, last, sequence, shard);
        }
    }

    private void start() {
        for (int i = 0; i < shards; i++) {
            nodes.add(new SimulatedNode(this, i, SimulationProfile.of(random)));
        }
        chooseSettings(true);
        nodes.forEach(node -> node.setLimits(settings));
        runUntilQuiet(TICK_NANOS * 100);
        onAllClients(HomeWorkload::declareQueues);
        runUntilQuiet(TICK_NANOS * 100);
    }

    private void chooseSettings(boolean hasHome) {
        home = random.nextInt(shards);
        settings = new AddressSettings(List.of(AddressRule.of("home.#")
                .with(AddressConfigKeys.HOME_SHARD, hasHome ? shardName(home) : null)
                .with(AddressConfigKeys.MAX_SIZE_BYTES, random.nextBoolean() ? null : Long.valueOf(10_000))
                .with(AddressConfigKeys.ADDRESS_FULL_POLICY, choosePolicy())));
    }

    private AddressFullPolicy choosePolicy() {
        if (rejects) {
            return AddressFullPolicy.FAIL;
        }
        return random.nextBoolean() ? AddressFullPolicy.BLOCK : AddressFullPolicy.PAGE;
    }

    private void runWorkload(int steps) {
        int stepsPerFault = pick(List.of(15, 40, 150));
        int maxRounds = pick(List.of(4, 12, 30));
        for (int step = 0; step < steps; step++) {
            SimulatedNode node = pick(nodes);
            if (random.nextInt(stepsPerFault) == 0) {
                injectFault(node);
            } else if (random.nextInt(10) > 0) {
                clients.get(node.index).run(HomeWorkload::act);
            } else if (node.hasFailed() || node.diskStalled && random.nextBoolean()) {
                crash(node);
            } else {
                node.repairDisk();
            }
            if (random.nextInt(4) == 0) {
                connectShard(node);
            }
            for (int i = random.nextInt(maxRounds); i > 0; i--) {
                stepAll(0.6);
            }
            // A run stays well below the time for which a shard waits for its consumers after a cut.
            passTime(random.nextLong(2 * TICK_NANOS));
        }
    }

    private void injectFault(SimulatedNode node) {
        switch (random.nextInt(movesHomes ? 20 : 12)) {
            case 0, 1 -> crash(node);
            case 2, 3 -> node.diskStalled = true;
            case 4, 5 -> node.engine.finalCheckpoint();
            case 6 -> node.disk.setCapacityBytes(node.disk.usedBytes() + random.nextInt(40_000));
            case 7 -> node.sockets.forEach(socket -> socket.delay(random.nextLong(50 * TICK_NANOS)));
            case 8 -> node.disk.failSync(1 + random.nextInt(3));
            case 9, 10, 11 -> {
                if (!node.sockets.isEmpty()) {
                    cuts++;
                    pick(node.sockets).cut();
                }
            }
            case 12, 13 -> chooseSettings(random.nextInt(3) > 0);
            default -> node.setLimits(settings); // the shards learn of a change at different times
        }
    }

    private void crash(SimulatedNode node) {
        crashes++;
        ledger.onCrash(node.index);
        rovingShard = rovingShard == node.index ? -1 : rovingShard;
        node.crash();
    }

    private void finish() {
        for (SimulatedNode node : nodes) {
            if (node.hasFailed()) {
                crash(node);
            }
            node.repairDisk();
            node.setLimits(settings);
        }
        onAllClients(HomeWorkload::finish);
        runUntilQuiet(QUIET_NANOS);
        onAllClients(HomeWorkload::finish);
        onAllClients(HomeWorkload::resolveBranches);
        runUntilQuiet(QUIET_NANOS);
        // One consumer on any shard must be enough.
        HomeWorkload last = clients.get(random.nextInt(shards));
        QUEUES.forEach(queue -> last.run(client -> client.subscribe(queue, false)));
        runUntilQuiet(QUIET_NANOS);
        InvariantViolationError.unless(ledger.outstanding().isEmpty(), "lost or stranded: %s", ledger.outstanding());
        nodes.forEach(SimulatedNode::checkEmpty);
        clients.values().forEach(HomeWorkload::checkAnswered);
        checkOperations();
    }

    private void onAllClients(Consumer<HomeWorkload> action) {
        clients.values().forEach(client -> client.run(action));
    }
}
