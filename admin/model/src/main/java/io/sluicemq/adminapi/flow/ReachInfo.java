package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The queues that an exchange, topic or address leads to.
 *
 * @param queues the names of the first few
 */
public record ReachInfo(
        String virtualHost, String kind, String address, int count, List<String> queues,
        @Omitted @Nullable String shard)
        implements ShardRow {}
