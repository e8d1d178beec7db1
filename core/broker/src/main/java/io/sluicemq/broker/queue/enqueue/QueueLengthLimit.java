package io.sluicemq.broker.queue.enqueue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.List;

/** A queue's limit on ready messages and body bytes. Capacity promised to transactions counts as used. */
final class QueueLengthLimit {

    private final QueueState queue;
    private long promisedMessages;
    private long promisedBodyBytes;

    QueueLengthLimit(QueueState queue) {
        this.queue = queue;
    }

    /** Returns whether overflow rejects new messages instead of dropping old ones. */
    boolean rejects() {
        return queue.options().rejectsOverflow();
    }

    boolean isExceededBy(long messages, long bodyBytes) {
        long maxMessages = queue.options().maxMessages();
        long maxBodyBytes = queue.options().maxBodyBytes();
        return maxMessages != QueueOptions.NONE && messages + (rejects() ? promisedMessages : 0) > maxMessages
                || maxBodyBytes != QueueOptions.NONE && bodyBytes + (rejects() ? promisedBodyBytes : 0) > maxBodyBytes;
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
        long maxMessages = queue.options().maxMessages();
        boolean byCount = maxMessages != QueueOptions.NONE && messages + promisedMessages > maxMessages;
        return new BrokerError.LimitReached(
                byCount ? "messages in queue" : "bytes in queue", queue.name(), queue.account().virtualHost(),
                byCount ? maxMessages : queue.options().maxBodyBytes());
    }

    static long bodyBytes(List<CommittedMessage> messages) {
        long bytes = 0;
        for (CommittedMessage message : messages) {
            bytes += message.metadata().bodyBytes();
        }
        return bytes;
    }
}
