package io.sluicemq.broker.queue.enqueue;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.BoundedUsage;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.pending.DispatchOrder;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.resource.capacity.KeyShares;
import io.sluicemq.broker.resource.capacity.KeyShares.Usage;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A queue's limit on ready messages and body bytes. Capacity promised to transactions counts as used. */
final class QueueLengthLimit {

    private static final int EXEMPT_UNACKED_DIVISOR = 10;

    private final QueueState queue;
    private final ScheduledDeliveryHandler scheduled;
    private long promisedMessages;
    private long promisedBodyBytes;

    QueueLengthLimit(QueueState queue, ScheduledDeliveryHandler scheduled) {
        this.queue = queue;
        this.scheduled = scheduled;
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
        if (queue.order() instanceof DispatchOrder order) {
            CommittedMessage.keyDemand(messages, order.shares()).bodies().forEach(order.shares().promised()::add);
        }
    }

    /** A policy can change the limit during a transaction, so the messages may not have been promised. */
    void withdraw(List<CommittedMessage> messages) {
        if (promisedMessages > 0) {
            promisedMessages = Math.max(0, promisedMessages - messages.size());
            promisedBodyBytes = promisedMessages == 0 ? 0 : Math.max(0, promisedBodyBytes - bodyBytes(messages));
            if (queue.order() instanceof DispatchOrder order) {
                withdrawKeys(messages, order.shares());
            }
        }
    }

    private void withdrawKeys(List<CommittedMessage> messages, KeyShares shares) {
        if (promisedMessages == 0) {
            shares.promised().clear(); // a message may have been paged out since its promise
        } else {
            CommittedMessage.keyDemand(messages, shares).bodies().forEach(shares.promised()::subtract);
        }
    }

    /**
     * Returns the error if the messages need the reserve of a fair queue, and one of their keys is too large for that.
     *
     * @param length the number of waiting messages, without the promised ones
     */
    @Nullable
    BrokerError keyRejection(List<CommittedMessage> messages, long length, long lengthBytes) {
        KeyShares shares = requireNonNull(queue.order()).shares();
        Usage count = messageUsage(length, messages.size());
        Usage size = byteUsage(lengthBytes, bodyBytes(messages));
        if ((count.fitsWithoutReserve() && size.fitsWithoutReserve())
                || shares.allowsLength(CommittedMessage.keyDemand(messages, shares), count, size)) {
            return null;
        }
        boolean byCount = !count.fitsWithoutReserve();
        return new BrokerError.LimitReached((byCount ? "messages" : "bytes") + " of large keys in queue", queue.name(),
                queue.account().virtualHost(), KeyShares.withoutReserve((byCount ? count : size).limit()));
    }

    /** Returns whether an arriving message, which is not counted yet, may need the reserve. */
    boolean isReserveInUse(long length, long lengthBytes) {
        return !messageUsage(length, 1).fitsWithoutReserve() || !byteUsage(lengthBytes, 1).fitsWithoutReserve();
    }

    private Usage messageUsage(long length, long wanted) {
        long unacked = (long) queue.unacked().size() + scheduled.delayedMessages();
        return usage(length + promisedMessages, unacked, wanted, queue.options().maxMessages());
    }

    private Usage byteUsage(long length, long wanted) {
        long unacked = queue.unacked().bodyBytes() + scheduled.delayedBodyBytes();
        return usage(length + promisedBodyBytes, unacked, wanted, queue.options().maxBodyBytes());
    }

    /**
     * Unacknowledged messages would fill the reserve if they returned, so they count too. Half a reserve of them is
     * exempt, because a worker may have to publish a retry before it acknowledges.
     */
    private static Usage usage(long waiting, long unacked, long wanted, long option) {
        long limit = option == QueueOptions.NONE ? BoundedUsage.UNLIMITED : option;
        return new Usage(waiting + Math.max(0, unacked - Math.ceilDiv(limit, EXEMPT_UNACKED_DIVISOR)), wanted, limit);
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
