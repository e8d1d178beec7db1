package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.bench.BenchCommand;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class BenchmarkScenarioTest {

    @ParameterizedTest
    @EnumSource
    @Tag("full")
    void shouldHaveOptionsThatTheLoadToolKnows(BenchmarkScenario scenario) {
        var parsed = BenchCommand.commandLine().parseArgs(scenario.options().toArray(String[]::new));

        assertThat(parsed.matchedOptions()).isNotEmpty();
        assertThat(BenchmarkScenario.of(scenario.label())).isEqualTo(scenario);
    }

    @ParameterizedTest
    @EnumSource
    void shouldHaveDurableQueuesAndConfirmsWhereMessagesArePersistent(BenchmarkScenario scenario) {
        assertThat(scenario.isPersistent()).isEqualTo(scenario.label().contains("persistent"));
        assertThat(scenario.options().contains("--durable")).isEqualTo(scenario.isPersistent());
        if (scenario.isPersistent()) {
            assertThat(scenario.options()).contains("--confirm");
        }
    }

    @Test
    void shouldListScenariosForUnknownName() {
        assertThatThrownBy(() -> BenchmarkScenario.of("fast"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageStartingWith("unknown scenario 'fast': expected one of transient-1x1, topic-20, ");
    }
}
