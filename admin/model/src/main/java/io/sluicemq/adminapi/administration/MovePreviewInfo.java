package io.sluicemq.adminapi.administration;

import org.jspecify.annotations.Nullable;

/** See {@link io.sluicemq.api.shard.MoveAdmin.Preview}. */
public record MovePreviewInfo(
        String vhost, String shard, @Nullable String target, long messages, long bytes, long nonPersistentMessages,
        long expectedMillis, @Nullable String refusal) {}
