package io.sluicemq.broker.queue.enqueue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.options.QueueOptions;
import java.util.List;

/** A queue's limit on ready messages and body bytes. Capacity promised to transactions counts as used. */
public final class QueueLengthLimit {

    private final String queue;
    private final String virtualHost;
    private final long maxMessages;
    private final long maxBodyBytes;
    private final boolean rejects;
    private long promisedMessages;
    private long promisedBodyBytes;

    public QueueLengthLimit(String queue, String virtualHost, QueueOptions options) {
        this.queue = queue;
        this.virtualHost = virtualHost;
        this.maxMessages = options.maxMessages();
        this.maxBodyBytes = options.maxBodyBytes();
        this.rejects = options.rejectsOverflow();
    }

    /** Returns whether overflow rejects new messages instead of dropping old ones. */
    boolean rejects() {
        return rejects;
    }

    boolean isExceededBy(long messages, long bodyBytes) {
        return maxMessages != QueueOptions.NONE && messages + promisedMessages > maxMessages
                || maxBodyBytes != QueueOptions.NONE && bodyBytes + promisedBodyBytes > maxBodyBytes;
    }

    void promise(List<CommittedMessage> messages) {
        promisedMessages += messages.size();
        promisedBodyBytes += bodyBytes(messages);
    }

    void withdraw(List<CommittedMessage> messages) {
        promisedMessages -= messages.size();
        promisedBodyBytes -= bodyBytes(messages);
    }

    /** Names the limit that a queue with this many messages exceeds. */
    BrokerError error(long messages) {
        boolean byCount = maxMessages != QueueOptions.NONE && messages + promisedMessages > maxMessages;
        return new BrokerError.LimitReached(
                byCount ? "messages in queue" : "bytes in queue", queue, virtualHost,
                byCount ? maxMessages : maxBodyBytes);
    }

    static long bodyBytes(List<CommittedMessage> messages) {
        long bytes = 0;
        for (CommittedMessage message : messages) {
            bytes += message.metadata().bodyBytes();
        }
        return bytes;
    }
}
