package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.benchmark.IsolationBystander.Result;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class IsolationReportTest {

    private static Result completing(int messages) {
        return Result.of(LongStream.rangeClosed(1, messages).map(millis -> millis * 1_000_000).toArray(), 200, 2);
    }

    @Test
    void shouldCountIncompleteMessagesAsTheSlowest() {
        assertThat(completing(200)).isEqualTo(new Result(100, 198));
        assertThat(completing(198)).isEqualTo(new Result(99, 198));
        assertThat(completing(197).isBlocked()).isTrue();
    }

    @Test
    void shouldGroupByScenarioAndShowABlockedBystander() {
        IsolationReport report = new IsolationReport();
        IsolationScenario abandoned = IsolationScenario.ABANDONED_QUEUE;
        report.add(abandoned, "sluicemq", completing(0), abandoned.describeLoad(160, 160, 2));
        report.add(IsolationScenario.ALONE, "artemis", completing(200), "none");

        assertThat(report.table()).endsWith("""
                | Alone | artemis | 100 | 198.0 | none |
                | Abandoned queue | sluicemq | 0 | timeout | 10 MiB stored |
                """);
    }
}
