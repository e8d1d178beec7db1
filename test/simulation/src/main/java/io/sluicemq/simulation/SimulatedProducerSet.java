package io.sluicemq.simulation;

import io.sluicemq.api.producer.Producer;
import io.sluicemq.broker.engine.EngineInspector.BlockedRequestView;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;

/** One client's channels, anonymous producer and commits, with their blocked requests. Owned by the client's loop. */
final class SimulatedProducerSet {

    /** A protocol would stop most clients at about this many parked publishes. */
    private static final int MAX_PARKED = 60;

    /** The broker's producer description for a blocked commit. */
    private static final String TRANSACTION = "transaction";

    private final Simulation simulation;
    private final RandomGenerator random;
    private final String client;
    private final List<SimulatedProducer> named = new ArrayList<>();
    /** Stands for publishes that come from no producer. */
    private final SimulatedProducer nameless;
    private final Map<TransactionModel, AdmissionRequest> parkedCommits = new LinkedHashMap<>();
    private final Set<TransactionModel> openCommits = new LinkedHashSet<>();
    private final Set<PendingCommand> open = new HashSet<>();

    SimulatedProducerSet(Simulation simulation, ManualLoop loop, String client) {
        this.simulation = simulation;
        this.random = simulation.random;
        this.client = client;
        boolean limited = simulation.limits.isOn();
        for (int i = 0; i < 3; i++) {
            named.add(new SimulatedProducer(loop, "channel " + i, simulation.statistics, limited));
        }
        nameless = new SimulatedProducer(loop, "publisher", simulation.statistics, false);
    }

    /** Chooses a producer. An alarm can block it even in a run without limits. */
    SimulatedProducer any() {
        // The first is busy, the last hardly ever used.
        int choice = random.nextInt(10);
        return choice == 0 ? nameless : named.get(choice < 7 ? 0 : choice < 9 ? 1 : 2);
    }

    /** Chooses a producer to use as a link, never the busy one. */
    SimulatedProducer anyLink() {
        return named.get(1 + random.nextInt(named.size() - 1));
    }

    /** The ordering scope of the producer's messages. */
    String order(SimulatedProducer channel) {
        return client + "/" + channel;
    }

    boolean isNameless(SimulatedProducer channel) {
        return channel == nameless;
    }

    Producer producer(SimulatedProducer channel) {
        return channel == nameless ? null : channel;
    }

    boolean isThrottled() {
        return named.stream().anyMatch(SimulatedProducer::isThrottled);
    }

    boolean isFull(SimulatedProducer channel) {
        return channel.parked().size() >= MAX_PARKED;
    }

    /** The producer's most recent blocked request, or null. */
    AdmissionRequest latest(SimulatedProducer channel) {
        return latest(channel.description());
    }

    AdmissionRequest latestCommit() {
        return latest(TRANSACTION);
    }

    private AdmissionRequest latest(String producer) {
        List<BlockedRequestView> waiting = simulation.checker().waiting(client, producer);
        return waiting.isEmpty() ? null : waiting.getLast().holder();
    }

    /** Call after a publish; {@code before} is the latest blocked request before it. */
    void published(SimulatedProducer channel, PublishedMessageModel sent, AdmissionRequest before) {
        AdmissionRequest latest = latest(channel);
        if (latest == null || latest == before || channel.isKnown(latest)) {
            return;
        }
        channel.waits(sent, latest);
        if (channel == nameless) {
            simulation.statistics.waits();
        }
    }

    /** Call after a commit; {@code before} is the latest blocked commit before it. */
    void committed(TransactionModel tx, AdmissionRequest before) {
        AdmissionRequest latest = latestCommit();
        if (latest != null && latest != before && !parkedCommits.containsValue(latest)) {
            parkedCommits.put(tx, latest);
            simulation.statistics.waits();
        }
    }

    PendingCommand command(String description, SimulatedProducer channel, PublishedMessageModel sent) {
        return opened(simulation.command(description, () -> channel.parked().contains(sent)));
    }

    PendingCommand command(String description, TransactionModel tx) {
        openCommits.add(tx);
        return opened(simulation.command(description, () -> parkedCommits.containsKey(tx)));
    }

    private PendingCommand opened(PendingCommand command) {
        open.add(command);
        return command;
    }

    void onResponse(SimulatedProducer channel, PublishedMessageModel sent, PendingCommand command) {
        open.remove(command);
        channel.onResponse(sent);
    }

    void onResponse(TransactionModel tx, PendingCommand command) {
        open.remove(command);
        parkedCommits.remove(tx);
        openCommits.remove(tx);
    }

    /** Abandons pending commands when the client disconnects. */
    void close() {
        simulation.statistics.vanished(parkedCount());
        open.forEach(PendingCommand::abandon);
        open.clear();
        named.forEach(channel -> channel.parked().forEach(SimulatedProducerSet::outcomeUnknown));
        nameless.parked().forEach(SimulatedProducerSet::outcomeUnknown);
        openCommits.forEach(tx -> tx.publishes.forEach(SimulatedProducerSet::outcomeUnknown));
        openCommits.forEach(simulation.ledger::outcomeUnknown);
    }

    private static void outcomeUnknown(PublishedMessageModel sent) {
        sent.copies.forEach(copy -> copy.mayBeGone = true);
    }

    // ---- blocked requests

    long parkedCount() {
        return named.stream().mapToLong(Producer::parkedMessages).sum() + nameless.parked().size()
                + parkedCommits.size();
    }

    /** Call at quiescence. */
    void check() {
        named.forEach(this::check);
        check(nameless);
        long commits = simulation.checker().waiting(client, TRANSACTION).size();
        InvariantViolationError.unless(commits == parkedCommits.size(), "%d commits of %s are blocked, expected %s",
                commits, client,
                parkedCommits.keySet());
    }

    /** Checks that each blocked publish waits for its own addresses or for an earlier publish to one of its queues. */
    private void check(SimulatedProducer channel) {
        Map<PublishedMessageModel, BlockedRequestView> waiting =
                channel.found(simulation.checker().waiting(client, channel.description()));
        Set<QueueModel> before = new HashSet<>();
        long bytes = 0;
        for (PublishedMessageModel sent : channel.parked()) {
            BlockedRequestView each = waiting.get(sent);
            bytes += sent.bytes;
            List<QueueModel> shared = sent.copies.stream().map(copy -> copy.queue)
                    .filter(queue -> each.queues().contains(queue.name) && before.contains(queue)).toList();
            InvariantViolationError.unless(!each.behind() || !shared.isEmpty(),
                    "%s of %s is blocked behind publishes to unrelated queues;%s",
                    sent, client, simulation.checker().gates());
            // The predecessor may be blocked on a deleted queue of the same name.
            InvariantViolationError.unless(each.behind() || shared.stream().allMatch(queue -> queue.temporary),
                    "%s of %s bypasses its queue's blocked list;%s", sent, client, simulation.checker().gates());
            sent.copies.stream().map(copy -> copy.queue).filter(queue -> each.queues().contains(queue.name))
                    .forEach(before::add);
        }
        InvariantViolationError.unless(
                channel == nameless
                        || channel.parkedMessages() == waiting.size() && channel.parkedBytes() == bytes,
                "%s of %s was notified of %d parked messages of %d bytes; actual: %d of %d bytes", channel, client,
                channel.parkedMessages(), channel.parkedBytes(), waiting.size(), bytes);
    }
}
