package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.api.Completion;
import io.sluicemq.api.link.LinkDelivery;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The connection's copy of a delivery. The entry stays on the queue's loop, which may reclaim it at any time. */
final class ForwardedDelivery implements LinkDelivery {

    private static final int MAX_REFUSAL_LENGTH = 256;

    private final QueueEntry entry;
    private final List<DeadLetterEvent> deaths;

    /** Whether the connection may have sent it. Accessed only on the queue's loop. */
    private boolean sent;

    private @Nullable String refusal;

    private final LinkConsumer consumer;
    private final Loop clientLoop;
    private final long number;
    private final List<String> path;
    private final List<String> topics;
    private final boolean redelivered;
    private final int deliveryCount;
    private final int windowBytes;
    private @Nullable Message message;

    ForwardedDelivery(LinkConsumer consumer, Loop clientLoop, QueueEntry entry, long number, List<String> path,
            List<String> topics) {
        this.consumer = consumer;
        this.clientLoop = clientLoop;
        this.entry = entry;
        this.number = number;
        this.path = path;
        this.topics = topics;
        this.redelivered = entry.redelivered();
        this.deliveryCount = entry.deliveryCount();
        this.windowBytes = entry.windowBytes();
        this.message = entry.queuedMessage();
        this.deaths = message.deaths();
    }

    QueueEntry entry() {
        return entry;
    }

    List<DeadLetterEvent> deaths() {
        return deaths;
    }

    boolean sent() {
        return sent;
    }

    void setSent(boolean sent) {
        this.sent = sent;
    }

    @Nullable
    String refusal() {
        return refusal;
    }

    @Override
    public void settle(Outcome outcome, @Nullable Completion completion) {
        clientLoop.send(entry.owner().loop(), () -> consumer.onSettled(this, outcome, completion));
    }

    @Override
    public void setRefusal(String reason) {
        int[] kept = reason.codePoints().limit(MAX_REFUSAL_LENGTH).toArray();
        refusal = new String(kept, 0, kept.length);
    }

    @Override
    public void releaseMessage() {
        message = null;
    }

    @Override
    public Message message() {
        return Objects.requireNonNull(message, "the delivery's message was released");
    }

    @Override
    public long number() {
        return number;
    }

    @Override
    public List<String> path() {
        return path;
    }

    @Override
    public List<String> topics() {
        return topics;
    }

    @Override
    public String queue() {
        return entry.queue();
    }

    @Override
    public boolean redelivered() {
        return redelivered;
    }

    @Override
    public int deliveryCount() {
        return deliveryCount;
    }

    @Override
    public long expiresAtMillis() {
        return entry.expiresAtMillis();
    }

    @Override
    public boolean reportsDeliveryCount() {
        return false;
    }

    @Override
    public boolean settled() {
        return false;
    }

    @Override
    public long remaining() {
        return 0;
    }

    @Override
    public int windowBytes() {
        return windowBytes;
    }
}
