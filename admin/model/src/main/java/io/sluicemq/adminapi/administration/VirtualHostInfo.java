package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.resource.LimitsInfo;
import io.sluicemq.adminapi.resource.MessageStats;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A virtual host. Only its name and its shard are present if that shard has not answered. */
@Merge(Merge.Rule.FIRST)
public record VirtualHostInfo(
        @Merge(Merge.Rule.KEY) String name, @Omitted @Nullable Long queues, @Omitted @Nullable Long exchanges,
        @Omitted @Nullable Long consumers, @Omitted @Nullable Long messages, @Omitted @Nullable Long messagesReady,
        @Omitted @Nullable Long messagesUnacknowledged, @Omitted @Nullable Long messagesDelayed,
        @Omitted @Nullable Long usedBytes, @Omitted @Nullable Long usedMessages,
        @Omitted @Nullable MessageStats messageStats, @Omitted @Nullable LimitsInfo limits,
        @Omitted @Nullable String shard, @Omitted @Nullable String description,
        @Omitted @Nullable List<String> tags, @Omitted @Nullable String defaultQueueType,
        @Omitted @Nullable VirtualHostAttributes metadata, @Omitted @Nullable Boolean tracing,
        @Omitted @Nullable Boolean protectedFromDeletion, @Omitted @Nullable Map<String, String> clusterState) {

    public record VirtualHostAttributes(String description, List<String> tags, String defaultQueueType) {}

    public static VirtualHostInfo withoutFigures(String name, @Nullable String shard) {
        return new VirtualHostInfo(name, null, null, null, null, null, null, null, null, null, null, null, shard, null,
                null, null, null, null, null, null);
    }
}
