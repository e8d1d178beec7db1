package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.transport.ListenerCounters;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StatisticsLogFormatterTest {

    private final StatisticsLogFormatter line = new StatisticsLogFormatter(20L << 20);

    @Test
    void shouldReportCurrentValuesAndDeltas() {
        line.next(counters(100, 90, 0), refused(0));
        assertThat(line.next(counters(300, 95, 7), refused(2)))
                .isEqualTo("Statistics: connections 1, channels 2, queues 3, consumers 4, ready 5, unacknowledged 6,"
                        + " message memory 7 of 20 MiB; since last report: published 200, delivered 5,"
                        + " dropped by length limit 7, connections refused 2");
    }

    @Test
    void shouldOmitUnchangedRareCounters() {
        line.next(counters(100, 90, 7), refused(3));
        assertThat(line.next(counters(101, 90, 7), refused(3))).endsWith("published 1, delivered 0");
    }

    @Test
    void shouldReturnNullWhenUnchanged() {
        assertThat(line.next(counters(1, 1, 0), refused(1))).isNotNull();
        assertThat(line.next(counters(1, 1, 0), refused(1))).isNull();
        assertThat(line.next(counters(1, 1, 0), refused(2))).isNotNull();
    }

    private static BrokerCounters counters(long published, long delivered, long droppedByLimit) {
        return new BrokerCounters(Map.of(Counter.CONNECTIONS, 1L, Counter.CHANNELS, 2L, Counter.QUEUES, 3L,
                Counter.CONSUMERS, 4L, Counter.READY_MESSAGES, 5L, Counter.UNSETTLED_MESSAGES, 6L,
                Counter.MESSAGE_BYTES, 7L << 20, Counter.PUBLISHED, published, Counter.DELIVERED, delivered,
                Counter.DROPPED_BY_LIMIT, droppedByLimit), Map.of());
    }

    private static List<ListenerCounters> refused(long count) {
        return List.of(new ListenerCounters(0, 0, 0, count, 0, 0, 0));
    }
}
