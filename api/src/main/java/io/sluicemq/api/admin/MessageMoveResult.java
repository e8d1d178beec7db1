package io.sluicemq.api.admin;

/**
 * The result of moving messages out of a queue.
 *
 * @param remaining the number of ready messages left in the queue
 * @param stopReason the reason the move ended early; empty on success
 */
public record MessageMoveResult(long messages, long remaining, String stopReason) {}
