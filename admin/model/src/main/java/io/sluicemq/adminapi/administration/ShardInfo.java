package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A shard. It has no figures if it is unavailable. */
public record ShardInfo(
        String name, boolean catalog, List<String> vhosts, List<String> urls, String state, @Nullable String reason,
        @Omitted @Nullable Long messages, @Omitted @Nullable Long connections) {}
