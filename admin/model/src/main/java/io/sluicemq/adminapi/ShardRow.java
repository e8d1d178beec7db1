package io.sluicemq.adminapi;

import org.jspecify.annotations.Nullable;

/** A row that names its shard in a response that several shards have contributed to. */
public interface ShardRow {

    /** Returns null without shards. */
    @Nullable
    String shard();
}
