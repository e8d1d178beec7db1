package io.sluicemq.api.admin;

/**
 * A queue, a connection or its transactions, holding much of an exhausted resource.
 *
 * @param bytes its message memory during a memory alarm, otherwise the size of its messages; a message in several
 *     queues counts in each
 * @param description names the holder and what it holds, including the size
 */
public record ResourceHolderView(String virtualHost, long bytes, String description) {}
