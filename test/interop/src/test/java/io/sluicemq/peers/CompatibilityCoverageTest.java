package io.sluicemq.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Support;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.peers.ProgramComparison.Verdict;
import io.sluicemq.peers.WireComparison.Result;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Shows without RabbitMQ that {@code test/run differential} guards the table of compatibility. */
@Tag("full")
class CompatibilityCoverageTest {

    private static final List<Long> SEEDS = LongStream.rangeClosed(1, 1000).boxed().toList();

    /**
     * SluiceMQ stands in for RabbitMQ, which the table says it equals, and also for a SluiceMQ that ignores an entry. The
     * programs avoid all deliberate differences, so the campaign has no excuse for what they show.
     */
    @Test
    void shouldFailTheCampaignIfTheBrokerIgnoresAnySameEntry() throws Exception {
        Set<String> detected = ConcurrentHashMap.newKeySet();
        try (EmbeddedBroker broker = ManagedBroker.startSluiceMq()) {
            ManagedBroker managed = ManagedBroker.of(broker);
            BrokerPair pair = new BrokerPair(managed, managed, Duration.ofSeconds(60), Amqp091Lockstep.UNTIL_IDLE);
            BrokerPair.runAll(TableEntries.SAME.stream().<Runnable>map(entry -> () -> {
                if (SEEDS.stream().filter(seed -> TableEntries.focusOf(seed).equals(entry))
                        .map(RabbitMqComparison::programOf).filter(program -> !BrokerPair.restarts(program))
                        .filter(program -> RabbitMqDifferences.avoidAll(program).equals(program))
                        .map(program -> pair.comparison(steps -> TableEntries.without(entry, steps)).compare(program,
                                ""))
                        .anyMatch(result -> result.verdict().fails() && !result.actual().failed)) {
                    detected.add(entry.id());
                }
            }).toList(), 4);

            assertThat(broker.failedTasks()).isZero();
        }

        assertThat(detected)
                .containsExactlyInAnyOrderElementsOf(TableEntries.SAME.stream().map(CompatibilityEntry::id).toList());
    }

    /** If a broker disagreed with itself, any entry would count as detected. */
    @Test
    void shouldAgreeWithItselfAndShareOneRestart() throws Exception {
        List<Result> results = new CopyOnWriteArrayList<>();
        try (EmbeddedBroker broker = ManagedBroker.startSluiceMq()) {
            ManagedBroker managed = ManagedBroker.of(broker);
            BrokerPair pair = new BrokerPair(managed, managed, Duration.ofSeconds(60), Duration.ofSeconds(20));

            pair.runWithRestarts(SEEDS.stream().map(RabbitMqComparison::programOf).filter(BrokerPair::restarts).limit(4)
                    .<Runnable>map(program -> () -> results.add(pair.comparison(steps -> steps).judge(program)))
                    .toList(), 3);

            assertThat(results).hasSize(4).filteredOn(result -> result.verdict() != Verdict.EQUAL)
                    .allMatch(result -> result.verdict() == Verdict.TIMING);
            assertThat(pair.restarts()).isBetween(1, 3); // a program that depends on timing runs up to three times
        }
    }

    @Test
    void shouldDrawEveryEntryThatCanBeRunWithinAThousandPrograms() {
        List<CompatibilityEntry> drawn = SEEDS.stream().filter(seed -> {
            List<WireStep> program = Amqp091Programs.generate(seed);
            return program.stream().anyMatch(step -> TableEntries.uses(step, TableEntries.focusOf(seed), program));
        }).map(TableEntries::focusOf).distinct().toList();

        assertThat(drawn).containsExactlyInAnyOrderElementsOf(
                CompatibilityTable.ENTRIES.stream().filter(CompatibilityEntry::runnable).toList());
    }

    @Test
    void shouldExcuseOnlyEntriesThatTheTableCallsDifferent() {
        assertThat(RabbitMqDifferences.OF_ENTRIES.stream().map(WireDifference::area))
                .isSubsetOf(CompatibilityTable.ENTRIES.stream()
                        .filter(entry -> entry.support() == Support.DIFFERENT && !entry.unneeded())
                        .map(CompatibilityEntry::id).toList());
    }
}
