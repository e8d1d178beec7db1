package io.sluicemq.api.message;

/**
 * Identifies a message in a message history. It is stored with the message, so it survives paging, restarts and moves.
 *
 * @param history the key of the history
 * @param hop how often the message has been dead-lettered or replayed, which orders events that have the same time
 */
public record HistoryId(int history, long number, short hop) {
    public static final int ENCODED_BYTES = Integer.BYTES + Long.BYTES + Short.BYTES;

    /** The heap size of an ID and of the message's reference to it. */
    static final int MEMORY_BYTES = 72;

    public HistoryId nextHop() {
        return new HistoryId(history, number, (short) Math.min(Short.MAX_VALUE, hop + 1));
    }
}
