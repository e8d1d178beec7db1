package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A topic, with sums over its subscriptions. Lists omit the details and {@code shards}. */
@Merge(Merge.Rule.SUM)
public record TopicInfo(
        String name, String vhost, String state, boolean declared, long producers, long subscriptions,
        long offlineSubscriptions, long messages, long messageBytes,
        @Merge(Merge.Rule.MAX) @Nullable Long oldestMessageAgeMillis, long waitingProducers, List<String> problems,
        MessageStats messageStats, @Omitted @Nullable List<SubscriptionStatus> subscriptionDetails,
        @Merge(Merge.Rule.PER_SHARD) @Omitted @Nullable List<TopicProducer> producerDetails,
        @Omitted @Nullable String shard,
        @Merge(Merge.Rule.PARTS) @Omitted @Nullable List<ShardFigures> shards) implements DestinationInfo {

    public record TopicProducer(String connection, String client, @Omitted @Nullable String shard)
            implements ShardRow {}
}
