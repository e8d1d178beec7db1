package io.sluicemq.simulation.link;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.BLOCK_TIMEOUT;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static io.sluicemq.simulation.SimulationProfile.oneOf;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.SimulationProfile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * One deterministic run of linked brokers, on the caller's thread in virtual time. The seed chooses the layout, client
 * actions, scheduling and faults. After the faults end, the links must serve the remaining consumers and then fall
 * silent. Finally, consumers on every broker must find each confirmed message exactly once.
 */
public final class BridgeSimulation extends SimulatedBrokers {

    /** Exceeds the brokers' timeouts and retry intervals. */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(12);

    final BridgeLayout layout;
    final TransferLedger ledger;

    private int crashes;
    private int cuts;

    /** @param forwarded the deliveries of messages that had crossed a link */
    public record Totals(long forwarded, long crashes, long cuts) {
        Totals plus(Totals other) {
            return new Totals(forwarded + other.forwarded, crashes + other.crashes, cuts + other.cuts);
        }
    }

    private BridgeSimulation(long seed) {
        super(seed);
        layout = BridgeLayout.of(seed, random);
        ledger = new TransferLedger(layout);
    }

    /** @throws AssertionError with a replay command and the brokers' states; its root cause is the violation */
    public static Totals run(long seed, int steps) {
        BridgeSimulation simulation = new BridgeSimulation(seed);
        try {
            simulation.start();
            simulation.runWorkload(steps);
            simulation.finish();
            simulation.drainWithinLimits(steps / 8);
            return new Totals(simulation.ledger.forwarded(), simulation.crashes, simulation.cuts);
        } catch (RuntimeException | AssertionError e) {
            throw simulation
                    .failure("repeat with: test/run simulate-links --seeds 1 --seed " + seed + " --steps " + steps
                            + "\n" + simulation.layout, e);
        }
    }

    @Override
    protected void onStarted(SimulatedNode node) {
        reloadLinks(node);
        node.client = new BridgeWorkload(this, node, node.pickLoop());
    }

    private void reloadLinks(SimulatedNode node) {
        var entries = layout.entries(node.index, random);
        expectSuccess(node.links.apply(entries, entries));
    }

    private void start() {
        for (int i = 0; i < layout.brokers(); i++) {
            nodes.add(new SimulatedNode(this, i, SimulationProfile.of(random)));
        }
        runUntilQuiet();
        onAllClients(BridgeWorkload::declareQueues);
        runUntilQuiet();
    }

    private void runWorkload(int steps) {
        losesRefusals = random.nextInt(3) > 0;
        int stepsPerFault = oneOf(random, 8, 20, 60);
        int maxRounds = oneOf(random, 4, 12, 30);
        for (int step = 0; step < steps; step++) {
            SimulatedNode node = pick(nodes);
            if (random.nextInt(stepsPerFault) == 0) {
                injectFault(node);
            } else if (node.diskStalled && random.nextInt(12) == 0) {
                cut(node);
            } else if (random.nextInt(20) > 0) {
                node.client.run(BridgeWorkload::act);
            } else if (node.hasFailed() || (node.diskStalled && random.nextBoolean())) {
                crash(node);
            } else {
                node.repairDisk();
            }
            for (int i = random.nextInt(maxRounds); i > 0; i--) {
                stepAll(0.6);
            }
            passTime(random.nextLong(random.nextInt(100) == 0 ? QUIET_NANOS : 3 * TICK_NANOS));
        }
    }

    private void injectFault(SimulatedNode node) {
        switch (random.nextInt(17)) {
            case 0, 1 -> crash(node);
            case 2, 3, 12, 13 -> node.diskStalled = true;
            case 4, 5 -> node.engine.finalCheckpoint();
            case 6, 7 -> node.setLimits(randomLimits());
            case 8 -> reloadLinks(node);
            case 9 -> node.disk.setCapacityBytes(node.disk.usedBytes() + random.nextInt(40_000));
            case 10 -> node.sockets.forEach(socket -> socket.delay(random.nextLong(50 * TICK_NANOS)));
            case 11 -> node.disk.failSync(1 + random.nextInt(3));
            default -> cut(node);
        }
    }

    private void cut(SimulatedNode node) {
        if (!node.sockets.isEmpty()) {
            cuts++;
            pick(node.sockets).cut();
        }
    }

    private void crash(SimulatedNode node) {
        crashes++;
        ledger.onCrash(node.index);
        node.crash();
    }

    private AddressSettings randomLimits() {
        List<AddressRule> rules = new ArrayList<>();
        for (String queue : BridgeLayout.QUEUES) {
            if (random.nextBoolean()) {
                AddressFullPolicy policy =
                        pick(List.of(AddressFullPolicy.BLOCK, AddressFullPolicy.FAIL, AddressFullPolicy.PAGE));
                long bytes = oneOf(random, 4000, 20_000);
                Duration timeout = random.nextBoolean() ? null : Duration.ofNanos(5 * TICK_NANOS);
                rules.add(AddressRule.of(queue)
                        .with(MAX_SIZE_BYTES, bytes)
                        .with(ADDRESS_FULL_POLICY, policy)
                        .with(BLOCK_TIMEOUT, timeout));
            }
        }
        return new AddressSettings(rules);
    }

    /** Fills the queues again, because {@link #finish} has lifted the limits to find stranded messages. */
    private void drainWithinLimits(int steps) {
        onAllClients(BridgeWorkload::holdDeliveries);
        nodes.forEach(node -> node.setLimits(randomLimits()));
        runWorkload(steps);
        endFaults();
        BridgeLayout.QUEUES.forEach(queue -> onAllClients(client -> client.subscribe(queue, false)));
        liveness().await(() -> ledger.outstanding().size(),
                () -> ledger.outstanding().isEmpty() ? null : "lost or stranded: " + ledger.outstanding().getFirst());
        liveness().awaitEmptyAccounts(engines());
        checkOperations();
    }

    private void endFaults() {
        losesRefusals = false;
        for (SimulatedNode node : nodes) {
            if (node.hasFailed()) {
                crash(node);
            }
            node.repairDisk();
        }
        for (int round = 0; nodes.stream().anyMatch(node -> node.client.session == null); round++) {
            InvariantViolationError.unless(round < 10_000, "a client cannot connect");
            stepAll(1);
            passTime(TICK_NANOS / 10);
        }
        onAllClients(BridgeWorkload::acknowledgeAll);
    }

    private void finish() {
        nodes.forEach(node -> node.setLimits(AddressSettings.NONE));
        endFaults();
        if (!layout.onDemand()) {
            // A static bridge retries a full queue for as long as it stays full.
            onAllClients(client -> client.subscribe(BridgeLayout.BOUNDED, false));
        }
        runUntilQuiet();
        List<TransferLedger.Copy> stranded = ledger.outstanding().stream()
                .filter(copy -> nodes.stream()
                        .flatMap(node -> node.client.consumers.stream())
                        .anyMatch(consumer -> consumer.attracts(copy)))
                .toList();
        InvariantViolationError.unless(stranded.isEmpty(), "lost or stranded: %s", stranded);

        BridgeLayout.QUEUES.forEach(queue -> onAllClients(client -> client.subscribe(queue, false)));
        runUntilQuiet();
        nodes.forEach(SimulatedNode::checkEmpty);
        InvariantViolationError.unless(ledger.outstanding().isEmpty(), "lost: %s", ledger.outstanding());
        checkOperations();
    }

    private void onAllClients(Consumer<BridgeWorkload> action) {
        nodes.forEach(node -> node.client.run(action));
    }

    private void runUntilQuiet() {
        runUntilQuiet(QUIET_NANOS);
    }
}
