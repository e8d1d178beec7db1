package io.sluicemq.broker.queue;

import io.sluicemq.api.operate.Rates;

/**
 * A queue's statistics at one point in time; see {@link io.sluicemq.api.operate.QueueView}.
 *
 * @param oldestMillis age of the oldest ready message; -1 if there is none or it is unknown
 */
public record QueueFigures(
        int readyMessages, long readyBytes, int unsettledMessages, long unsettledBytes, int delayedMessages,
        long delayedBytes, int residentMessages, long residentBytes, int consumers, long oldestMillis, boolean paused,
        Rates rates) {}
