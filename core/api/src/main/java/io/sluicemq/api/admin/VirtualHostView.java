package io.sluicemq.api.admin;

import io.sluicemq.api.MessageRates;

/**
 * A snapshot of a virtual host. Message counts are totals over its queues.
 *
 * @param usedBytes the usage counted against its limit; 0 without a limit, as is {@code usedMessages}
 */
public record VirtualHostView(
        String name, int queues, int exchanges, long readyMessages, long unsettledMessages, long delayedMessages,
        long consumers, MessageRates rates, LimitsView limits, long usedBytes, long usedMessages) {}
