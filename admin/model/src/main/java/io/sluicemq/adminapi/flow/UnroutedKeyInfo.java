package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The messages with one routing key that have reached no queue, or only that of an alternate exchange.
 *
 * @param lastAt the time of the latest one, in epoch milliseconds
 * @param nearestBinding null if there is none, or if finding it is left to a request with a subject
 * @param alternateQueue where an alternate exchange has put the messages; absent if they reached no queue
 */
public record UnroutedKeyInfo(
        String virtualHost, String kind, String address, String routingKey, long messages, long lastAt,
        List<UnroutedSender> producers, @Nullable String nearestBinding, String advice,
        @Omitted @Nullable String alternateQueue, @Omitted @Nullable String shard)
        implements ShardRow {

    /** @param allUnrouted whether its messages to the exchange have stopped reaching any queue */
    public record UnroutedSender(String connection, String client, boolean allUnrouted) {}
}
