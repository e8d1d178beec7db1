package io.sluicemq.adminapi.administration;

import org.jspecify.annotations.Nullable;

/**
 * The progress or outcome of a move.
 *
 * @param state {@code idle}, {@code moving} or {@code failed}
 */
public record MoveInfo(
        String vhost, String state, String shard, @Nullable String target, long copiedBytes, long totalBytes,
        String reason) {}
