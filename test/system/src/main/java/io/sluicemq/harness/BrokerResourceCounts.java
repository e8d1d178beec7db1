package io.sluicemq.harness;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;

/** The broker counters that must return to zero when all clients have cleaned up. */
public record BrokerResourceCounts(
        long connections,
        long channels,
        long queues,
        long exchanges,
        long bindings,
        long consumers,
        long readyMessages,
        long unsettledMessages,
        long messageBytes,
        long replyAddresses) {

    public static final BrokerResourceCounts NONE = new BrokerResourceCounts(0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    /** Whether no count exceeds the other's. */
    public boolean isWithin(BrokerResourceCounts other) {
        return connections <= other.connections && channels <= other.channels && queues <= other.queues
                && exchanges <= other.exchanges && bindings <= other.bindings && consumers <= other.consumers
                && readyMessages <= other.readyMessages && unsettledMessages <= other.unsettledMessages
                && messageBytes <= other.messageBytes && replyAddresses <= other.replyAddresses;
    }

    public static BrokerResourceCounts of(BrokerCounters counters) {
        return new BrokerResourceCounts(counters.connections(), counters.channels(), counters.queues(),
                counters.get(Counter.EXCHANGES),
                counters.get(Counter.BINDINGS), counters.consumers(), counters.readyMessages(),
                counters.unsettledMessages(),
                counters.messageBytes(), counters.get(Counter.REPLY_ADDRESSES));
    }
}
