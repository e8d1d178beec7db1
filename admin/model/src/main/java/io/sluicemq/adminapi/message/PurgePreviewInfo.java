package io.sluicemq.adminapi.message;

import org.jspecify.annotations.Nullable;

/**
 * The messages that a purge would remove now, and whether the purge could be undone.
 *
 * @param at the broker's time in epoch milliseconds, from which a replay selects the purge
 * @param messages the ready and scheduled messages
 * @param undoableSeconds for how long a replay can restore them, unless the history reaches its size; null if it cannot
 * @param text a sentence that says whether the purge can be undone, and for how long or why not
 */
public record PurgePreviewInfo(
        long at, long messages, long messageBytes, boolean undoable, @Nullable Long undoableSeconds, String text) {}
