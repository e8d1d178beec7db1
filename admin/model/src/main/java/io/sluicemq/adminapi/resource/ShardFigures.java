package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One shard's part of a queue, a topic or a subscription. */
public record ShardFigures(
        String shard, String state, List<String> problems, long messages, @Omitted @Nullable Long messagesReady,
        @Omitted @Nullable Long messagesUnacknowledged, @Omitted @Nullable Long messagesDelayed, long messageBytes,
        @Nullable Long oldestMessageAgeMillis, @Omitted @Nullable Long consumers, @Omitted @Nullable Long producers,
        long waitingProducers, @Omitted @Nullable Long usedBytes, @Omitted @Nullable Long usedMessages,
        MessageStats messageStats) {}
