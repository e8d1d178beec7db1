package io.sluicemq.api.admin;

import org.jspecify.annotations.Nullable;

/**
 * The messages that a purge would remove now, and whether a replay could restore them.
 *
 * @param messages the ready and scheduled messages, and the pending dead letters
 * @param bytes the size of the former, as it counts against the limits of an address
 * @param undoMillis for how long a history keeps them, unless it reaches its size; 0 if there is an obstacle
 * @param obstacle why the purge could not be undone completely, or null
 */
public record PurgePreview(long messages, long bytes, long undoMillis, @Nullable String obstacle) {}
