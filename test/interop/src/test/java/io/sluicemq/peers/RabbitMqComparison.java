package io.sluicemq.peers;

import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.peers.ProgramComparison.Verdict;
import io.sluicemq.peers.WireComparison.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;

/** The client {@code rabbitmq} of {@link DifferentialCampaign}, which also checks that it covers the table. */
final class RabbitMqComparison {

    /** From this number of programs, each same entry has been the focus of several. */
    private static final int PROGRAMS_FOR_COVERAGE = 300;
    private static final int FURTHER_PROGRAMS = 10;
    private static final int PROGRAMS_PER_RESTART = 100;
    private static final Duration PATIENCE = Duration.ofSeconds(2);
    private static final String PLUGINS = "rabbitmq_management,rabbitmq_consistent_hash_exchange,"
            + "rabbitmq_random_exchange,rabbitmq_recent_history_exchange,rabbitmq_jms_topic_exchange,"
            + "rabbitmq_sharding,rabbitmq_federation";

    interface Listener {
        void onResult(long seed, WireComparison comparison, Result result);
    }

    private final BrokerPair pair;
    private final Listener listener;
    private final Set<CompatibilityEntry> exercised = ConcurrentHashMap.newKeySet();
    private final Set<String> problems = ConcurrentHashMap.newKeySet();

    private RabbitMqComparison(BrokerPair pair, Listener listener) {
        this.pair = pair;
        this.listener = listener;
    }

    /** Runs consecutive seeds on SluiceMQ and a new RabbitMQ, and returns the problems that concern the table. */
    static List<String> compare(EmbeddedBroker broker, List<Long> seeds, int threads, Duration timeout,
            Listener listener) throws Exception {
        RabbitMqPeer peer = new RabbitMqPeer("classic", "amqp-0-9-1");
        peer.setParameter("stream_tick_interval", 250); // how often the length of a stream is updated, in milliseconds
        try {
            ManagedBroker rabbitMq = ManagedBroker.startRabbitMq(peer, PLUGINS, ManagedBroker.NO_STATISTICS);
            return new RabbitMqComparison(new BrokerPair(ManagedBroker.of(broker), rabbitMq, timeout, PATIENCE),
                    listener).run(seeds, threads);
        } finally {
            peer.stop();
        }
    }

    /**
     * Most programs avoid every deliberate difference, so that nothing excuses them. The others keep the differences:
     * those whose focus is one, and some at random. A program with a restart never does, since each run costs one.
     */
    static List<WireStep> programOf(long seed) {
        List<WireStep> program = Amqp091Programs.generate(seed);
        List<WireStep> strict = RabbitMqDifferences.avoidAll(program);
        CompatibilityEntry focus = TableEntries.focusOf(seed);
        if (seed % 2 != 0 && strict.stream().noneMatch(step -> TableEntries.uses(step, focus, strict))) {
            return program.stream().filter(step -> step.action() != Amqp091Programs.Action.RESTART).toList();
        }
        return BrokerPair.restarts(program) || new SplittableRandom(~seed).nextInt(10) > 0 ? strict : program;
    }

    /** Returns whether the program fails the campaign if SluiceMQ does not see the entry. */
    private boolean detectsLossOf(CompatibilityEntry entry, List<WireStep> program) {
        Result result = pair.comparison(steps -> TableEntries.without(entry, steps)).judge(program);
        return result.verdict().fails() && !result.actual().failed;
    }

    private List<String> run(List<Long> seeds, int threads) throws Exception {
        List<Runnable> plain = new ArrayList<>();
        List<Runnable> restarting = new ArrayList<>();
        for (long seed : seeds) {
            List<WireStep> program = programOf(seed);
            (BrokerPair.restarts(program) ? restarting : plain).add(() -> judge(seed, program));
        }
        for (int first = 0; first < restarting.size(); first += PROGRAMS_PER_RESTART) {
            pair.runWithRestarts(restarting.subList(first, Math.min(first + PROGRAMS_PER_RESTART, restarting.size())),
                    threads);
        }
        BrokerPair.runAll(plain, threads);
        if (seeds.size() >= PROGRAMS_FOR_COVERAGE) {
            BrokerPair.runAll(TableEntries.SAME.stream()
                    .<Runnable>map(entry -> () -> exercise(entry, seeds.getLast() + 1)).toList(), threads);
        }
        System.out.printf(
                "%d programs shared %d restarts. Exercised, and detected when withheld: %d of %d same entries."
                        + "%nOnly read, not run: %s%n",
                restarting.size(), pair.restarts(), exercised.size(),
                TableEntries.SAME.size(), CompatibilityTable.ENTRIES.stream().filter(entry -> !entry.runnable())
                        .map(CompatibilityEntry::name).distinct().toList());
        return problems.stream().sorted().toList();
    }

    /** Runs further programs for an entry whose own have all met a deliberate difference or depended on timing. */
    private void exercise(CompatibilityEntry entry, long firstSeed) {
        LongStream.iterate(firstSeed, seed -> seed + 1)
                .filter(seed -> TableEntries.focusOf(seed).equals(entry) && !BrokerPair.restarts(programOf(seed)))
                .limit(FURTHER_PROGRAMS).takeWhile(_ -> !exercised.contains(entry))
                .forEach(seed -> judge(seed, programOf(seed)));
        if (!exercised.contains(entry)) {
            problems.add("Not exercised: " + entry.id());
        }
    }

    private void judge(long seed, List<WireStep> program) {
        WireComparison comparison = pair.comparison(UnaryOperator.identity());
        Result result = comparison.judge(program);
        listener.onResult(seed, comparison, result);
        CompatibilityEntry focus = TableEntries.focusOf(seed);
        if (result.verdict() != Verdict.EQUAL || BrokerPair.restarts(program)) {
            return;
        }
        if (TableEntries.isOneSided(focus) && !TableEntries.isPolicyKey(focus)) {
            problems.add("The brokers agree, although the table says that only one refuses: " + focus.id());
        } else if (TableEntries.SAME.contains(focus) && !exercised.contains(focus)
                && detectsLossOf(focus, program)) {
            exercised.add(focus);
        }
    }
}
