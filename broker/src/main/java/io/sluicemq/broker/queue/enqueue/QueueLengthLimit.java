package io.sluicemq.broker.queue.enqueue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.options.QueueOptions;
import java.util.List;

/** A queue's limit on ready messages and body bytes. Capacity promised to transactions counts as used. */
public final class QueueLengthLimit {

    private final String queue;
    private final String virtualHost;
    private long maxMessages;
    private long maxBodyBytes;
    private boolean rejects;
    private long promisedMessages;
    private long promisedBodyBytes;

    public QueueLengthLimit(String queue, String virtualHost, QueueOptions options) {
        this.queue = queue;
        this.virtualHost = virtualHost;
        configure(options);
    }

    void configure(QueueOptions options) {
        this.maxMessages = options.maxMessages();
        this.maxBodyBytes = options.maxBodyBytes();
        this.rejects = options.rejectsOverflow();
    }

    /** Returns whether overflow rejects new messages instead of dropping old ones. */
    boolean rejects() {
        return rejects;
    }

    boolean isExceededBy(long messages, long bodyBytes) {
        return maxMessages != QueueOptions.NONE && messages + (rejects ? promisedMessages : 0) > maxMessages
                || maxBodyBytes != QueueOptions.NONE && bodyBytes + (rejects ? promisedBodyBytes : 0) > maxBodyBytes;
    }

    void promise(List<CommittedMessage> messages) {
        promisedMessages += messages.size();
        promisedBodyBytes += bodyBytes(messages);
    }

    /** A policy can change the limit during a transaction, so the messages may not have been promised. */
    void withdraw(List<CommittedMessage> messages) {
        if (promisedMessages > 0) {
            promisedMessages = Math.max(0, promisedMessages - messages.size());
            promisedBodyBytes = promisedMessages == 0 ? 0 : Math.max(0, promisedBodyBytes - bodyBytes(messages));
        }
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
