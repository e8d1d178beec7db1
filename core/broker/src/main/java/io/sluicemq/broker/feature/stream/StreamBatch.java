package io.sluicemq.broker.feature.stream;

import io.sluicemq.api.message.Message;
import java.util.List;

/**
 * The result of a read: all messages that a stream had from {@code start} to before {@code next}. It may be empty even
 * if further messages exist. Message memory does not count it, so the receiver must not keep it.
 *
 * @param offsets those of the messages, possibly followed by others
 * @param next the offset at which the next read continues
 * @param located whether the read has found its first message or the end, so that {@code start} reflects its time
 */
record StreamBatch(long start, List<Message> messages, long[] offsets, long next, boolean located) {
    long offset(int index) {
        return offsets[index];
    }
}
