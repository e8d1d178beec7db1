package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.Completion;
import io.sluicemq.api.ConnectionDetails;
import io.sluicemq.api.Message;
import io.sluicemq.api.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;
import io.sluicemq.protocol.amqp091.codec.ShortString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The publishing side of a channel: assembles frames into messages, publishes them, and sends returns and confirms.
 *
 * <p>The declared body size is untrusted, so beyond one frame the buffer grows only as bytes arrive. A large body is
 * not read until the broker has reserved memory for all of it.
 */
@LoopOwned
final class ChannelPublishHandler {

    private enum ExpectedFrame {
        METHOD,
        HEADER,
        BODY
    }

    /** Bodies up to about one frame in size are allocated before they arrive. */
    private static final int MAX_PREALLOCATED_BYTES = 128 * 1024;

    /** Larger bodies need a memory reservation. */
    private static final int LARGE_BODY_BYTES = 1 << 20;

    /** To avoid repeated copying, a large body is fully allocated once this fraction of it has arrived. */
    private static final int FULL_ALLOCATION_DIVISOR = 4;

    /** The base timeout for receiving a large body, extended in proportion to its size. */
    private static final long MIN_BODY_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final int MIN_BYTES_PER_SECOND = 256 * 1024;

    private static final byte[] NO_BYTES = {};

    private final Amqp091Channel channel;
    private final Amqp091Connection connection;
    private ExpectedFrame expecting = ExpectedFrame.METHOD;
    private ShortString exchange;
    private ShortString routingKey;
    private boolean mandatory;
    private PublishMetadata metadata;
    private byte[] body = NO_BYTES;
    private int bodyLength;
    private int receivedBytes;
    private final ChannelProducer producer;
    private final RecentPublishTargets targets = new RecentPublishTargets();
    private boolean awaitsMemory;
    private BrokerSession.Reservation reservation;
    private Loop.Timer bodyTimer;
    private PublisherConfirmTracker confirms;
    private Runnable flushConfirms;

    ChannelPublishHandler(Amqp091Channel channel, Amqp091Connection connection) {
        this.channel = channel;
        this.connection = connection;
        this.producer = new ChannelProducer(channel, connection);
    }

    Producer producer() {
        return producer;
    }

    List<ConnectionDetails.Target> targets() {
        return targets.list(producer.description());
    }

    boolean confirms() {
        return confirms != null;
    }

    /** Checks that a method frame is allowed now; closes the connection if a content frame was expected. */
    boolean betweenMessages() {
        switch (expecting) {
            case METHOD -> {
                return true;
            }
            case HEADER -> unexpected("expected content header for class 60, got non content header frame instead");
            case BODY -> unexpected("expected content body, got non content body frame instead");
        }
        return false;
    }

    // ---- frames

    void onMethod(ShortString toExchange, ShortString key, boolean isMandatory, boolean immediate) {
        if (immediate) {
            channel.failConnection(ReplyCode.NOT_IMPLEMENTED, MethodId.BASIC_PUBLISH, "immediate=true");
            return;
        }
        exchange = toExchange;
        routingKey = key;
        mandatory = isMandatory;
        expecting = ExpectedFrame.HEADER;
    }

    void onHeader(long bodySize, BasicProperties properties) {
        if (expecting != ExpectedFrame.HEADER) {
            unexpected(
                    expecting == ExpectedFrame.BODY
                            ? "expected content body, got non content body frame instead"
                            : "expected method frame, got non method frame instead");
            return;
        }
        long max = connection.options().maxMessageBytes();
        if (bodySize > max) {
            tooLarge(bodySize, max);
            return;
        }
        long sessionMax = connection.session().maxMessageBytes();
        if (bodySize > sessionMax) {
            connection.session().onMessageTooLarge();
            tooLarge(bodySize, sessionMax);
            return;
        }
        metadata = connection.publishMetadata(properties);
        bodyLength = (int) bodySize;
        receivedBytes = 0;
        if (bodyLength == 0) {
            body = NO_BYTES;
            complete();
            return;
        }
        expecting = ExpectedFrame.BODY;
        if (bodyLength > LARGE_BODY_BYTES) {
            channel.beginRequest();
            awaitsMemory = true;
            reservation = connection.session().reserve(bodyLength, this::memoryGranted);
        } else if (bodyLength <= MAX_PREALLOCATED_BYTES && connection.reservePartial(bodyLength)) {
            body = new byte[bodyLength];
        }
    }

    private void tooLarge(long bodySize, long max) {
        fail(
                ReplyCode.PRECONDITION_FAILED,
                "message size " + bodySize + " is larger than configured max size " + max);
    }

    private void memoryGranted() {
        awaitsMemory = false;
        bodyTimer = connection.loop().schedule(timeoutNanos(bodyLength), this::onBodyTimeout);
        channel.endRequest();
    }

    private static long timeoutNanos(int bytes) {
        return MIN_BODY_TIMEOUT_NANOS + TimeUnit.SECONDS.toNanos(bytes / MIN_BYTES_PER_SECOND);
    }

    /** A stalled publisher must not keep a reservation that other publishers may be waiting for. */
    private void onBodyTimeout() {
        if (connection.readingPaused()) {
            bodyTimer = connection.loop().schedule(MIN_BODY_TIMEOUT_NANOS, this::onBodyTimeout);
            return;
        }
        channel.failConnection(
                ReplyCode.RESOURCE_ERROR,
                MethodId.BASIC_PUBLISH,
                "timeout receiving message body: received " + receivedBytes + " of " + bodyLength + " bytes");
    }

    private void endReservation() {
        if (reservation != null) {
            reservation.release();
            reservation = null;
        }
        if (bodyTimer != null) {
            bodyTimer.cancel();
            bodyTimer = null;
        }
    }

    void onBody(ByteBuf in, int index, int length) {
        if (ensureCapacity(length)) {
            in.getBytes(index, body, receivedBytes, length);
            onReceived(length);
        }
    }

    void onBody(byte[] bytes) {
        if (ensureCapacity(bytes.length)) {
            System.arraycopy(bytes, 0, body, receivedBytes, bytes.length);
            onReceived(bytes.length);
        }
    }

    private boolean ensureCapacity(int length) {
        if (expecting != ExpectedFrame.BODY) {
            unexpected(
                    expecting == ExpectedFrame.HEADER
                            ? "expected content header for class 60, got non content header frame instead"
                            : "expected method frame, got non method frame instead");
            return false;
        }
        if (length > bodyLength - receivedBytes) {
            unexpected("content body exceeds the declared size of " + bodyLength + " bytes");
            return false;
        }
        int needed = receivedBytes + length;
        if (needed > body.length) {
            int larger =
                    (int) Math.min(bodyLength, Math.max(needed, Math.max(MAX_PREALLOCATED_BYTES, body.length * 2L)));
            if (reservation != null) {
                int threshold = bodyLength / FULL_ALLOCATION_DIVISOR;
                larger = needed > threshold ? bodyLength : Math.min(larger, threshold);
            }
            if (reservation == null && !connection.reservePartial(larger - body.length)) {
                return false;
            }
            body = Arrays.copyOf(body, larger);
        }
        return true;
    }

    private void onReceived(int length) {
        receivedBytes += length;
        if (receivedBytes == bodyLength) {
            if (reservation == null) {
                connection.freePartial(body.length);
            }
            complete();
            endReservation();
        }
    }

    private void unexpected(String text) {
        channel.failConnection(ReplyCode.UNEXPECTED_FRAME, MethodId.BASIC_PUBLISH, text);
    }

    private void fail(ReplyCode code, String text) {
        channel.fail(code, MethodId.BASIC_PUBLISH, text);
    }

    // ---- messages

    private void complete() {
        byte[] complete = body;
        body = NO_BYTES;
        expecting = ExpectedFrame.METHOD;
        if (metadata.error() != null) {
            fail(ReplyCode.PRECONDITION_FAILED, metadata.error());
            return;
        }
        byte[] header = metadata.header();
        if (metadata.directReplyTo()) {
            String replyTo = channel.replyAddress();
            if (replyTo == null) {
                fail(ReplyCode.PRECONDITION_FAILED, "fast reply consumer does not exist");
                return;
            }
            header = metadata.headerWithReplyTo(replyTo);
        }
        BasicProperties properties = metadata.properties();
        Message message = new Message(
                Amqp091MessageFormat.INSTANCE,
                exchange.value(),
                routingKey.value(),
                metadata.ccKeys(),
                header,
                complete,
                properties.persistent(),
                properties.priority(),
                metadata.ttlMillis(connection),
                connection.session());
        if (!metadata.bccKeys().isEmpty()) {
            message.hiddenKeys(metadata.bccKeys());
        }
        targets.count(message.exchange(), message.routingKey());
        publish(message);
    }

    private void publish(Message message) {
        if (mandatory && channel.transaction() == null && isReply(message)) {
            // Only the requester's event loop knows whether the reply consumer still exists.
            connection.session().findReplyAddress(
                    message.routingKey(), channel.<Boolean>request(MethodId.BASIC_PUBLISH, open -> {
                        if (open) {
                            send(message);
                        } else {
                            confirmImmediately();
                            writeReturn(message);
                        }
                    }));
            return;
        }
        send(message);
    }

    private static boolean isReply(Message message) {
        return message.exchange().isEmpty() && message.routingKey().startsWith(BrokerSession.ReplyAddress.PREFIX);
    }

    /** Confirms a publish that was not routed to any queue. */
    private void confirmImmediately() {
        if (confirms != null) {
            new PublishCompletion(this, confirms.nextSequence()).seal();
        }
    }

    private void send(Message message) {
        ChannelTransaction transaction = channel.transaction();
        int queues;
        if (transaction != null) {
            queues = transaction.publish(message);
        } else if (confirms != null) {
            PublishCompletion completion = new PublishCompletion(this, confirms.nextSequence());
            queues = connection.session().publish(message, completion, producer);
            completion.seal();
        } else {
            queues = connection.session().publish(message, null, producer);
        }
        connection.onPublished();
        if (queues > 0) {
            return;
        }
        switch (queues) {
            case BrokerSession.NO_EXCHANGE -> channel.fail(Amqp091ErrorMapper.of(
                    new BrokerError.NotFound(Kind.EXCHANGE, message.exchange(), connection.virtualHost()),
                    MethodId.BASIC_PUBLISH));
            case BrokerSession.INTERNAL_EXCHANGE -> fail(
                    ReplyCode.ACCESS_REFUSED,
                    "cannot publish to internal "
                            + Amqp091ErrorMapper.describe(Kind.EXCHANGE, message.exchange(), connection.virtualHost()));
            case BrokerSession.NO_ACCESS ->
                channel.fail(Amqp091ErrorMapper.of(accessError(message), MethodId.BASIC_PUBLISH));
            case BrokerSession.MATCHING_LIMIT ->
                fail(ReplyCode.PRECONDITION_FAILED, BrokerSession.MATCHING_LIMIT_REASON);
            default -> unroutable(message, transaction);
        }
    }

    /** Returns the access error for the first routing key that is not permitted. */
    private BrokerError accessError(Message message) {
        BrokerSession session = connection.session();
        BrokerError error = session.checkPublishAccess(message.exchange(), message.routingKey());
        List<String> others = new ArrayList<>(message.extraKeys());
        others.addAll(message.hiddenKeys());
        for (int i = 0; error == null && i < others.size(); i++) {
            error = session.checkPublishAccess(message.exchange(), others.get(i));
        }
        return error == null // permission was granted after the publish was checked
                ? new BrokerError.Unavailable("permissions changed while the message was being published")
                : error;
    }

    private void unroutable(Message message, ChannelTransaction transaction) {
        if (!mandatory) {
            return;
        }
        if (transaction != null) {
            transaction.returnAtCommit(message);
        } else {
            writeReturn(message);
        }
    }

    /** Returns an unroutable mandatory message to the client (spec, basic.return). */
    void writeReturn(Message message) {
        FrameEncoder.basicReturn(
                connection.out(),
                channel.number(),
                ReplyCode.NO_ROUTE.code(),
                ReplyCode.NO_ROUTE.name(),
                connection.strings().of(message.exchange()),
                connection.strings().of(message.routingKey()));
        ContentFrameWriter.write(connection, channel.number(), message.header(), message.body());
    }

    // ---- confirms

    boolean confirming() {
        return confirms != null;
    }

    /** Enables confirm mode, starting with the next publish. */
    void startConfirms() {
        if (confirms == null) {
            confirms = new PublisherConfirmTracker(this::writeConfirm);
            flushConfirms = this::flushConfirms;
        }
    }

    private void resolved(long sequence, boolean accepted) {
        if (channel.sendsConfirms() && confirms.resolve(sequence, accepted)) {
            connection.loop().atIterationEnd(flushConfirms);
            // Requesting the buffer now schedules its flush after the confirms, in the same iteration.
            connection.out();
        }
    }

    private void flushConfirms() {
        if (channel.sendsConfirms()) {
            confirms.flush();
            channel.onConfirmsSent();
        }
    }

    private void writeConfirm(long sequence, boolean multiple, boolean accepted) {
        if (accepted) {
            FrameEncoder.basicAck(connection.out(), channel.number(), sequence, multiple);
        } else {
            FrameEncoder.basicNack(connection.out(), channel.number(), sequence, multiple);
        }
    }

    boolean hasParked() {
        return producer.parkedMessages() > 0;
    }

    boolean hasPendingConfirms() {
        return confirms != null && confirms.pendingCount() > 0;
    }

    /** Discards any incomplete message when the channel closes. */
    void release() {
        producer.onChannelClosing();
        if (awaitsMemory) {
            awaitsMemory = false;
            channel.cancelRequest();
        } else if (expecting == ExpectedFrame.BODY && reservation == null) {
            connection.freePartial(body.length);
        }
        endReservation();
        body = NO_BYTES;
        metadata = null;
        expecting = ExpectedFrame.METHOD;
    }

    /** Resolves the confirm for one publish. */
    private static final class PublishCompletion extends Completion {

        private final ChannelPublishHandler publishHandler;
        private final long sequence;

        PublishCompletion(ChannelPublishHandler publishHandler, long sequence) {
            super(publishHandler.connection.loop());
            this.publishHandler = publishHandler;
            this.sequence = sequence;
        }

        @Override
        protected void complete(BrokerError error) {
            publishHandler.resolved(sequence, error == null);
        }
    }
}
