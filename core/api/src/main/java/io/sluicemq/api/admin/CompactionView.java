package io.sluicemq.api.admin;

import org.jspecify.annotations.Nullable;

/**
 * The latest requested compaction of the journal.
 *
 * @param state {@code none} if this broker or leader has had no request, otherwise {@code running}, {@code completed} or
 *     {@code failed}
 * @param initialBytes the size of the segments at the request; 0 without one
 * @param currentBytes the size of the segments now
 * @param liveBytes the size of the live records now
 * @param error why the compaction has failed; null in any other state
 */
public record CompactionView(
        String state, long initialBytes, long currentBytes, long liveBytes, @Nullable String error) {}
