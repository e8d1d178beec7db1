package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One queue or topic of a link in one direction, or a link that has none.
 *
 * @param sinceMillis the time in this state
 * @param reasons the chain of causes, which continues on other brokers
 * @param messagesReady the backlog of the queue; null in a list, and if the queue does not exist
 */
public record LinkInfo(
        String name, String kind, String vhost, String peer, boolean configuredHere, @Nullable String queue,
        String direction, String state, boolean blocked, long sinceMillis, long messages, long credit,
        long unsettled, long inDoubt, List<String> reasons, @Nullable Long messagesReady,
        @Omitted @Nullable String shard) implements ShardRow {}
