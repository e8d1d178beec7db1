package io.sluicemq.broker.queue;

import io.sluicemq.api.MessageRates;
import io.sluicemq.api.message.RemovalReason;
import java.util.Map;

/**
 * A queue's statistics at one point in time; see {@link io.sluicemq.api.admin.QueueView}.
 *
 * @param oldestMillis age of the oldest ready message; -1 if there is none or it is unknown
 */
public record QueueStatistics(
        int readyMessages, long readyBytes, int unsettledMessages, long unsettledBytes, int delayedMessages,
        long delayedBytes, int pendingDeadLetters,
        int residentMessages, long residentBytes, int consumers, long oldestMillis, boolean paused,
        MessageRates rates, long enqueuedMessages, Map<RemovalReason, Long> removedMessages) {}
