package io.sluicemq.api.placement;

/**
 * The contents of a virtual host. A message counts once for each queue that holds it.
 *
 * @param messages the messages that survive a restart
 * @param bytes the approximate size of their journal records
 * @param nonPersistentMessages the messages that do not survive a restart, including all of non-durable queues
 */
public record VirtualHostSize(long messages, long bytes, long nonPersistentMessages) {}
