package io.sluicemq.broker.memory;

import io.sluicemq.base.Quota;
import java.util.Locale;

/** The broker-wide budgets of which each virtual host has a {@linkplain HostShares share}. */
public enum Budget {
    /** The definitions of queues, exchanges and bindings. */
    TOPOLOGY,
    /** Connections, channels, links and consumers. */
    CONNECTIONS,
    /** XA branches, including the messages that ended and prepared branches keep in memory. */
    XA,
    /** The memory of large open transactions that cannot be paged out. */
    TRANSACTIONS,
    /** The entries of unacknowledged messages, beyond the minimum of each connection. */
    UNACKNOWLEDGED,
    /** The recent duplicate IDs that applications have set. */
    DUPLICATE_IDS,
    /** The recent sequence numbers of producers. */
    PRODUCER_SEQUENCES,
    /** The journal space of blocked publishes. */
    BLOCKED_PUBLISHES,
    /** The conversions of large bodies, and their results if the journal cannot store them. */
    CONVERSIONS;

    /** Returns the initial limit in bytes. A budget with its own setting is unlimited until that is applied. */
    long limitBytes(MessageMemoryLimits limits) {
        return switch (this) {
            case TOPOLOGY, CONNECTIONS -> Quota.UNLIMITED;
            case BLOCKED_PUBLISHES -> 1L << 30;
            case CONVERSIONS -> limits.conversionBytes();
            case XA -> limits.xaBytes();
            case TRANSACTIONS -> limits.unpageableTransactionBytes();
            case UNACKNOWLEDGED -> limits.unackedEntryBytes();
            case DUPLICATE_IDS, PRODUCER_SEQUENCES -> limits.duplicateIdCacheBytes();
        };
    }

    /** Returns the name in metrics. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
