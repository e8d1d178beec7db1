package io.sluicemq.api.operate;

/**
 * The result of moving messages out of a queue.
 *
 * @param remaining the number of ready messages left in the queue
 * @param stopped the reason the move ended early; empty on success
 */
public record Moved(long messages, long remaining, String stopped) {}
