package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import org.jspecify.annotations.Nullable;

/** A recent event. {@code at} is in epoch milliseconds. */
public record EventInfo(long at, String kind, String vhost, String subject, String text,
        @Omitted @Nullable String shard)
        implements ShardRow {}
