package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Consumer;
import io.sluicemq.api.ConsumerSink;
import io.sluicemq.api.ConsumerSpec;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.api.connection.WindowOwner;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.ChannelMethod;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;
import io.sluicemq.protocol.amqp091.codec.ShortString;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The consuming side of a channel: consumers, deliveries, acknowledgements, basic.get, basic.qos and channel.flow.
 *
 * <p>Invariant: every unsettled delivery is unacknowledged, pending in the limiter, part of the transaction, or being
 * returned to its queue.
 */
@LoopOwned
final class Consuming {

    private final Channel channel;
    private final ConnectionSession connection;
    private final Map<String, ChannelConsumer> consumers = new LinkedHashMap<>(0);
    private final DeliveryGate gate = new DeliveryGate(consumers.values(), new GateOutput());
    private final UnackedDeliveries unacked = new UnackedDeliveries();
    private final UnackedDeliveries.Visitor accept =
            (tag, delivery, consumer) -> settle(delivery, consumer, Outcome.ACCEPTED);
    private final UnackedDeliveries.Visitor reject =
            (tag, delivery, consumer) -> settle(delivery, consumer, Outcome.REJECTED);
    private final UnackedDeliveries.Visitor requeue =
            (tag, delivery, consumer) -> settle(delivery, consumer, Outcome.REQUEUED);
    private final UnackedDeliveries.Visitor take = this::take;
    private final UnackedDeliveries.Visitor resend = this::resend;
    private DirectReplies replies;
    private int prefetch;
    private long lastDeliveryTag;
    private long lastConsumerNumber;
    /** Tags up to this one may have been revoked from a slow consumer; the client can still acknowledge them. */
    private long takenBackUpTo;

    Consuming(Channel channel, ConnectionSession connection) {
        this.channel = channel;
        this.connection = connection;
    }

    /** Whether there are no consumers and no unacknowledged deliveries. */
    boolean idle() {
        return consumers.isEmpty() && replies == null && unacked.size() == 0;
    }

    int consumers() {
        return consumers.size();
    }

    int unsettled() {
        return unacked.size();
    }

    /** Returns the prefetch limit for each new consumer; 0 means unlimited. */
    int prefetch() {
        return prefetch;
    }

    /** Returns the prefetch limit shared by all consumers; 0 means unlimited. */
    int sharedPrefetch() {
        return gate.limit();
    }

    // ---- consumers

    void consume(ChannelMethod.BasicConsume method, String queue) {
        String tag = method.consumerTag();
        if (consumers.containsKey(tag) || replies != null && replies.tag().value().equals(tag)) {
            failConnection(MethodId.BASIC_CONSUME, "attempt to reuse consumer tag '" + tag + "'");
            return;
        }
        int limit = connection.options().maxConsumersPerChannel();
        if (consumers.size() >= limit) {
            failConnection(MethodId.BASIC_CONSUME, "reached maximum (" + limit + ") of consumers per channel");
            return;
        }
        ShortString name = ShortString.of(tag.isEmpty() ? generatedTag() : tag);
        if (queue.equals(DirectReplies.PSEUDO_QUEUE)) {
            consumeReplies(method, name);
        } else {
            subscribe(method, queue, name);
        }
    }

    private String generatedTag() {
        String tag;
        do {
            tag = "amq.ctag-" + channel.number() + "." + ++lastConsumerNumber;
        } while (consumers.containsKey(tag));
        return tag;
    }

    private void consumeReplies(ChannelMethod.BasicConsume method, ShortString tag) {
        if (!method.noAck()) {
            precondition(MethodId.BASIC_CONSUME, "reply consumer cannot acknowledge");
        } else if (replies != null) {
            precondition(MethodId.BASIC_CONSUME, "reply consumer already set");
        } else {
            replies = new DirectReplies(this, connection.client(), tag);
            if (!method.noWait()) {
                FrameEncoder.basicConsumeOk(connection.out(), channel.number(), tag.value());
            }
        }
    }

    private void subscribe(ChannelMethod.BasicConsume method, String queue, ShortString tag) {
        ConsumerArguments arguments;
        try {
            arguments = ConsumerArguments.of(method.arguments());
        } catch (ConsumerArguments.Refused e) {
            channel.fail(e.code(), MethodId.BASIC_CONSUME, e.getMessage());
            return;
        }
        boolean settled = method.noAck();
        ChannelConsumer consumer =
                new ChannelConsumer(this, tag, !settled && (gate.limited() || connection.peer().qpidJms()));
        ConsumerSpec spec = new ConsumerSpec(
                queue,
                tag.value(),
                settled,
                method.exclusive(),
                method.noLocal() || arguments.noLocal(),
                settled ? 0 : prefetch,
                consumer.sharedCredit(),
                arguments.priority(),
                method.arguments());
        consumers.put(tag.value(), consumer);
        connection
                .client()
                .subscribe(
                        spec,
                        consumer,
                        channel.<Consumer>request(
                                MethodId.BASIC_CONSUME, handle -> subscribed(consumer, handle, method.noWait()))
                                .orRefused(error -> {
                                    consumers.remove(tag.value());
                                    return false;
                                })
                                .orLate(handle -> {
                                    consumer.started(handle);
                                    cancelAtRelease(consumer);
                                }));
    }

    private void subscribed(ChannelConsumer consumer, Consumer handle, boolean noWait) {
        consumer.started(handle);
        if (!noWait) {
            FrameEncoder.basicConsumeOk(
                    connection.out(), channel.number(), consumer.tag().value());
        }
        gate.regulate();
    }

    void cancel(ChannelMethod.BasicCancel method) {
        String tag = method.consumerTag();
        ChannelConsumer consumer = consumers.get(tag);
        if (consumer != null) {
            consumer.handle()
                    .cancel(channel.<Void>request(MethodId.BASIC_CANCEL, done -> {
                        end(consumer);
                        cancelOk(method);
                    }));
            return;
        }
        if (replies != null && replies.tag().value().equals(tag)) {
            endReplies();
        }
        cancelOk(method);
    }

    private void cancelOk(ChannelMethod.BasicCancel method) {
        if (!method.noWait()) {
            FrameEncoder.basicCancelOk(connection.out(), channel.number(), method.consumerTag());
        }
    }

    /** Handles cancellation by the broker (RabbitMQ's consumer cancel notification). */
    void cancelled(ChannelConsumer consumer, String reason) {
        if (consumer.ended()) {
            return;
        }
        end(consumer);
        if (channel.open()) {
            notifyCancelled(consumer.tag());
        }
    }

    /**
     * Cancels a slow consumer and requeues its deliveries. Closes the channel instead if the scope requires it or the
     * client does not support cancel notifications.
     */
    void tooSlow(ChannelConsumer consumer, ConsumerSink.Cut cut) {
        if (consumer.ended() || !channel.open()) {
            return;
        }
        if (cut == ConsumerSink.Cut.CHANNEL || !connection.peer().can("consumer_cancel_notify")) {
            channel.closeForSlowConsumer();
            return;
        }
        connection.log().line(LogEvent.CONSUMER_CANCELLED,
                "Cancelled slow consumer '{}' on channel {}: {}", consumer.tag(), channel.number(),
                ConsumerSink.TOO_SLOW);
        end(consumer);
        notifyCancelled(consumer.tag());
        cancelAtRelease(consumer);
        takenBackUpTo = lastDeliveryTag;
        unacked.takeOf(consumer, requeue);
        gate.regulate();
    }

    long sentBytes() {
        return connection.sentBytes();
    }

    private void end(ChannelConsumer consumer) {
        consumer.end();
        consumers.remove(consumer.tag().value(), consumer);
        gate.ended(consumer, connection);
    }

    private void notifyCancelled(ShortString tag) {
        if (connection.peer().can("consumer_cancel_notify")) {
            FrameEncoder.basicCancel(connection.out(), channel.number(), tag.value());
        }
    }

    // ---- direct replies

    /** Returns the direct reply-to address, or null if the channel has no reply consumer. */
    String replyAddress() {
        return replies == null ? null : replies.address();
    }

    private void endReplies() {
        replies.close();
        replies = null;
    }

    void repliesEnded() {
        if (replies != null) {
            ShortString tag = replies.tag();
            replies = null;
            if (channel.open()) {
                notifyCancelled(tag);
            }
        }
    }

    /** @param newlyOwing the window to release after the flush, or null if that is already scheduled */
    void deliverReply(ShortString tag, Delivery delivery, WindowOwner newlyOwing) {
        if (channel.open()) {
            if (newlyOwing != null) {
                connection.owes(newlyOwing);
            }
            send(tag, null, delivery);
        }
    }

    // ---- qos, flow

    void qos(ChannelMethod.BasicQos method) {
        if (method.prefetchSize() != 0) {
            channel.failConnection(
                    ReplyCode.NOT_IMPLEMENTED,
                    MethodId.BASIC_QOS,
                    "prefetch_size!=0 (" + method.prefetchSize() + ")");
            return;
        }
        if (method.global() || connection.peer().qpidJms()) {
            gate.limit(method.prefetchCount());
        } else {
            prefetch = method.prefetchCount();
        }
        FrameEncoder.basicQosOk(connection.out(), channel.number());
    }

    void flow(boolean active) {
        FrameEncoder.channelFlowOk(connection.out(), channel.number(), active);
        gate.flow(active);
    }

    void creditWanted(ChannelConsumer consumer) {
        if (channel.open()) {
            gate.creditWanted(consumer);
        }
    }

    void creditReturned(ChannelConsumer consumer, int messages) {
        if (channel.open()) {
            gate.creditReturned(consumer, messages);
        }
    }

    // ---- deliveries

    void deliver(ChannelConsumer consumer, Delivery delivery) {
        if (channel.open() && !consumer.ended()) {
            gate.offer(consumer, delivery);
        } else if (!delivery.settled()) {
            connection.settleLater(delivery, Outcome.RELEASED);
        }
    }

    boolean hasRoom() {
        return connection.hasRoom();
    }

    void whenRoom(Runnable resume) {
        connection.whenRoom(resume);
    }

    private final class GateOutput implements DeliveryGate.Output {

        @Override
        public void write(ChannelConsumer consumer, Delivery delivery) {
            Consuming.this.write(consumer, delivery);
        }

        @Override
        public boolean hasRoom() {
            return connection.hasRoom();
        }

        @Override
        public void whenRoom(Runnable resume) {
            connection.whenRoom(resume);
        }
    }

    private void write(ChannelConsumer consumer, Delivery delivery) {
        if (consumer.owe(delivery.windowBytes())) {
            connection.owes(consumer);
        }
        send(consumer.tag(), consumer, delivery);
    }

    private void send(ShortString tag, ChannelConsumer consumer, Delivery delivery) {
        Message message = delivery.message();
        ForeignContent converted = converted(delivery);
        byte[] header = converted == null ? DeliveryHeaders.of(delivery) : converted.header();
        if (undeliverable(header, delivery)) {
            // Nothing was written, but a flush must still be scheduled to release the consumer's window.
            connection.out();
            return;
        }
        long deliveryTag = ++lastDeliveryTag;
        if (!delivery.settled()) {
            unacked.add(deliveryTag, delivery, consumer);
            if (consumer != null) {
                gate.sent();
            }
        }
        FrameEncoder.basicDeliver(
                connection.out(),
                channel.number(),
                tag,
                deliveryTag,
                delivery.redelivered(),
                connection.strings().of(message.exchange()),
                connection.strings().of(routingKey(message, converted)));
        writeContent(header, message, converted);
    }

    /** Converts a message from another protocol; returns null if no conversion is needed. */
    private ForeignContent converted(Delivery delivery) {
        return delivery.message().format() == Amqp091Format.INSTANCE
                ? null
                : ForeignContent.of(delivery, connection.peer().qpidJms());
    }

    private static String routingKey(Message message, ForeignContent converted) {
        return converted == null ? message.routingKey() : ForeignContent.shortened(message.routingKey());
    }

    private void writeContent(byte[] header, Message message, ForeignContent converted) {
        if (converted == null) {
            ContentWriter.write(connection, channel.number(), header, message.body());
        } else {
            converted.write(connection, channel.number());
        }
    }

    /** A header frame cannot be split, so a message whose header exceeds frame-max is undeliverable. */
    private boolean undeliverable(byte[] header, Delivery delivery) {
        int length = ContentWriter.headerFrameLength(header);
        if (length <= connection.frameMax()) {
            return false;
        }
        connection.log().line(LogEvent.MESSAGE_UNDELIVERABLE,
                "Cannot deliver message from queue '{}': header frame of {} bytes exceeds the frame-max of {}",
                delivery.queue(),
                length,
                connection.frameMax());
        if (!delivery.settled()) {
            connection.settleLater(delivery, Outcome.UNDELIVERABLE);
        }
        return true;
    }

    void get(ChannelMethod.BasicGet method, String queue) {
        connection
                .client()
                .get(
                        queue,
                        method.noAck(),
                        channel.<Delivery>request(MethodId.BASIC_GET, this::got).orLate(delivery -> {
                            if (delivery != null && !delivery.settled()) {
                                delivery.settle(Outcome.RELEASED);
                            }
                        }));
    }

    private void got(Delivery delivery) {
        if (delivery == null) {
            FrameEncoder.basicGetEmpty(connection.out(), channel.number());
            return;
        }
        ForeignContent converted = converted(delivery);
        byte[] header = converted == null ? DeliveryHeaders.of(delivery) : converted.header();
        if (undeliverable(header, delivery)) {
            FrameEncoder.basicGetEmpty(connection.out(), channel.number());
            return;
        }
        Message message = delivery.message();
        long deliveryTag = ++lastDeliveryTag;
        if (!delivery.settled()) {
            unacked.add(deliveryTag, delivery, null);
        }
        FrameEncoder.basicGetOk(
                connection.out(),
                channel.number(),
                deliveryTag,
                delivery.redelivered(),
                connection.strings().of(message.exchange()),
                connection.strings().of(routingKey(message, converted)),
                delivery.remaining());
        writeContent(header, message, converted);
        connection.answeredAtLength();
    }

    // ---- settlements

    void ack(long deliveryTag, boolean multiple) {
        settle(MethodId.BASIC_ACK, deliveryTag, multiple, Outcome.ACCEPTED);
    }

    void nack(long deliveryTag, boolean multiple, boolean requeues) {
        settle(MethodId.BASIC_NACK, deliveryTag, multiple, requeues ? Outcome.REQUEUED : Outcome.REJECTED);
    }

    void reject(long deliveryTag, boolean requeues) {
        settle(MethodId.BASIC_REJECT, deliveryTag, false, requeues ? Outcome.REQUEUED : Outcome.REJECTED);
    }

    private void settle(int method, long deliveryTag, boolean multiple, Outcome outcome) {
        boolean all = multiple && deliveryTag == 0;
        if (!all && !unacked.contains(deliveryTag)) {
            if (deliveryTag <= 0 || deliveryTag > takenBackUpTo) {
                precondition(method, "unknown delivery tag " + Long.toUnsignedString(deliveryTag));
                return;
            }
            if (!multiple) {
                return;
            }
        }
        ChannelTransaction transaction = transactionFor(outcome);
        UnackedDeliveries.Visitor visitor = transaction != null ? take : visitor(outcome);
        if (!multiple) {
            unacked.take(deliveryTag, visitor);
        } else {
            unacked.takeUpTo(all ? lastDeliveryTag : deliveryTag, visitor);
        }
        if (transaction != null) {
            transaction.settle(outcome);
        } else {
            gate.regulateAfterSettling();
        }
    }

    /** Qpid JMS rejects prefetched messages before a rollback and expects that to bypass the transaction. */
    private ChannelTransaction transactionFor(Outcome outcome) {
        return outcome != Outcome.ACCEPTED && connection.peer().qpidJms() ? null : channel.transaction();
    }

    private UnackedDeliveries.Visitor visitor(Outcome outcome) {
        return switch (outcome) {
            case ACCEPTED -> accept;
            case REJECTED -> reject;
            case REQUEUED -> requeue;
            case RELEASED, RETURNED, UNDELIVERABLE, REQUEUED_ELSEWHERE, RELEASED_ELSEWHERE, RETURNED_ELSEWHERE ->
                throw new IllegalArgumentException("outcome is not available in AMQP 0-9-1: " + outcome);
        };
    }

    private void settle(Delivery delivery, ChannelConsumer consumer, Outcome outcome) {
        if (consumer != null) {
            gate.settled();
        }
        delivery.settle(outcome);
    }

    private void take(long tag, Delivery delivery, ChannelConsumer consumer) {
        channel.transaction().take(tag, delivery, consumer);
    }

    void committed(ChannelTransaction transaction) {
        transaction.settlementsDone(gate);
        gate.regulate();
    }

    /**
     * After a rollback, acknowledged deliveries become unacknowledged again, as in RabbitMQ. Qpid JMS acknowledges only
     * just before a commit and expects redelivery instead.
     */
    void rolledBack(ChannelTransaction transaction) {
        UnackedDeliveries taken = transaction.rollback();
        if (connection.peer().qpidJms()) {
            taken.takeUpTo(lastDeliveryTag, requeue);
            gate.regulateAfterSettling();
        } else {
            unacked.putBack(taken);
        }
    }

    /** Handles basic.recover: requeues unacknowledged deliveries, or resends them to their original consumers. */
    void recover(int method, boolean requeues) {
        if (method == MethodId.BASIC_RECOVER) {
            FrameEncoder.basicRecoverOk(connection.out(), channel.number());
        }
        unacked.takeUpTo(lastDeliveryTag, requeues ? requeue : resend);
        gate.regulate();
    }

    private void resend(long tag, Delivery delivery, ChannelConsumer consumer) {
        if (consumer == null || consumer.ended()) {
            settle(delivery, consumer, Outcome.REQUEUED);
        } else {
            gate.settled();
            gate.offerAgain(consumer, ResentDelivery.of(delivery));
        }
    }

    // ---- closing

    /** Cancels all consumers and requeues their deliveries, oldest first because redelivery can be immediate. */
    void release(ChannelTransaction transaction) {
        for (ChannelConsumer consumer : consumers.values()) {
            consumer.end();
            if (consumer.handle() != null) {
                cancelAtRelease(consumer);
            }
        }
        consumers.clear();
        if (replies != null) {
            endReplies();
        }
        requeueAll(transaction);
        gate.release(connection);
    }

    /** Requeues all unacknowledged deliveries, including those acknowledged in the uncommitted transaction. */
    void requeueAll(ChannelTransaction transaction) {
        if (transaction != null) {
            unacked.putBack(transaction.takeBack());
        }
        unacked.takeUpTo(lastDeliveryTag, requeue);
    }

    private void cancelAtRelease(ChannelConsumer consumer) {
        consumer.end();
        consumer.handle().cancel(channel.<Void>request(MethodId.BASIC_CANCEL, done -> {}));
    }

    private void failConnection(int method, String text) {
        channel.failConnection(ReplyCode.NOT_ALLOWED, method, text);
    }

    private void precondition(int method, String text) {
        channel.fail(ReplyCode.PRECONDITION_FAILED, method, text);
    }
}
