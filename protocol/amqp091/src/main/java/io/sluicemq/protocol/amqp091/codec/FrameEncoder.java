package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/**
 * Appends the frames that a broker sends to a buffer, which grows as needed. Methods are named after the AMQP method
 * they write. An argument that cannot be encoded (a short string over 255 bytes, an unsupported field type) causes an
 * {@link IllegalArgumentException} and may leave a partial frame. Reply texts are truncated instead.
 *
 * <p>Only body frames are split by frame-max. Method frames fit the minimum of 4096 bytes, and the caller must check
 * {@link #contentHeaderLength}.
 */
public final class FrameEncoder {

    private static final int METHOD_ID_LENGTH = 4;
    private static final int BASIC = MethodId.classOf(MethodId.BASIC_DELIVER);

    private FrameEncoder() {}

    // ---- connection --------------------------------------------------------------------------------------------

    /** Mechanisms and locales are space-separated lists. */
    public static void connectionStart(ByteBuf out, WireVersion version, Map<String, ?> serverProperties,
            String mechanisms,
            String locales) {
        int frame = begin(out, 0, MethodId.CONNECTION_START);
        out.writeShort(version.majorMinor);
        FieldTable.write(out, serverProperties);
        longString(out, mechanisms.getBytes(StandardCharsets.UTF_8));
        longString(out, locales.getBytes(StandardCharsets.UTF_8));
        end(out, frame);
    }

    /** connection.secure: a SASL challenge. */
    public static void connectionSecure(ByteBuf out, byte[] challenge) {
        int frame = begin(out, 0, MethodId.CONNECTION_SECURE);
        longString(out, challenge);
        end(out, frame);
    }

    /** connection.tune: the broker's limits; frame-max in bytes, heartbeat in seconds, 0 for none. */
    public static void connectionTune(ByteBuf out, int channelMax, int frameMax, int heartbeat) {
        int frame = begin(out, 0, MethodId.CONNECTION_TUNE);
        out.writeShort(channelMax).writeInt(frameMax).writeShort(heartbeat);
        end(out, frame);
    }

    public static void connectionOpenOk(ByteBuf out) {
        int frame = begin(out, 0, MethodId.CONNECTION_OPEN_OK);
        out.writeByte(0);
        end(out, frame);
    }

    /** {@code method} is the {@link MethodId} that failed, or 0. */
    public static void connectionClose(ByteBuf out, WireVersion version, int replyCode, String replyText, int method) {
        close(out, 0, version.translate(MethodId.CONNECTION_CLOSE), replyCode, replyText, method);
    }

    public static void connectionCloseOk(ByteBuf out, WireVersion version) {
        empty(out, 0, version.translate(MethodId.CONNECTION_CLOSE_OK));
    }

    /** RabbitMQ extension; only for clients that declare the capability. */
    public static void connectionBlocked(ByteBuf out, String reason) {
        int frame = begin(out, 0, MethodId.CONNECTION_BLOCKED);
        text(out, reason);
        end(out, frame);
    }

    /** RabbitMQ extension. */
    public static void connectionUnblocked(ByteBuf out) {
        empty(out, 0, MethodId.CONNECTION_UNBLOCKED);
    }

    /** RabbitMQ extension. */
    public static void connectionUpdateSecretOk(ByteBuf out) {
        empty(out, 0, MethodId.CONNECTION_UPDATE_SECRET_OK);
    }

    // ---- channel -----------------------------------------------------------------------------------------------

    public static void channelOpenOk(ByteBuf out, WireVersion version, int channel) {
        int frame = begin(out, channel, MethodId.CHANNEL_OPEN_OK);
        if (version != WireVersion.AMQP_0_8) {
            out.writeInt(0);
        }
        end(out, frame);
    }

    /** Stops or resumes publishing by the client. */
    public static void channelFlow(ByteBuf out, int channel, boolean active) {
        bits(out, channel, MethodId.CHANNEL_FLOW, active);
    }

    public static void channelFlowOk(ByteBuf out, int channel, boolean active) {
        bits(out, channel, MethodId.CHANNEL_FLOW_OK, active);
    }

    /** {@code method} is the {@link MethodId} that failed, or 0. */
    public static void channelClose(ByteBuf out, int channel, int replyCode, String replyText, int method) {
        close(out, channel, MethodId.CHANNEL_CLOSE, replyCode, replyText, method);
    }

    /** The ticket is obsolete and never checked. */
    public static void accessRequestOk(ByteBuf out, int channel, int ticket) {
        int frame = begin(out, channel, MethodId.ACCESS_REQUEST_OK);
        out.writeShort(ticket);
        end(out, frame);
    }

    // ---- exchange and queue ------------------------------------------------------------------------------------

    /**
     * Qpid extension.
     *
     * @param replyCode 0 bound, 1 no such exchange, 2 no such queue, 3 no bindings, 4 queue not bound, 5 no binding
     *     with that key, 6 the queue not bound with that key
     */
    public static void exchangeBoundOk(ByteBuf out, int channel, int replyCode, String replyText) {
        int frame = begin(out, channel, MethodId.EXCHANGE_BOUND_OK);
        out.writeShort(replyCode);
        text(out, replyText);
        end(out, frame);
    }

    /** The counts are capped at the maximum unsigned 32-bit value. */
    public static void queueDeclareOk(ByteBuf out, int channel, String queue, long messageCount, long consumerCount) {
        int frame = begin(out, channel, MethodId.QUEUE_DECLARE_OK);
        shortString(out, queue);
        count(out, messageCount);
        count(out, consumerCount);
        end(out, frame);
    }

    public static void queuePurgeOk(ByteBuf out, int channel, long messageCount) {
        int frame = begin(out, channel, MethodId.QUEUE_PURGE_OK);
        count(out, messageCount);
        end(out, frame);
    }

    public static void queueDeleteOk(ByteBuf out, int channel, long messageCount) {
        int frame = begin(out, channel, MethodId.QUEUE_DELETE_OK);
        count(out, messageCount);
        end(out, frame);
    }

    // ---- basic, control ----------------------------------------------------------------------------------------

    public static void basicConsumeOk(ByteBuf out, int channel, String consumerTag) {
        int frame = begin(out, channel, MethodId.BASIC_CONSUME_OK);
        shortString(out, consumerTag);
        end(out, frame);
    }

    /** RabbitMQ's consumer cancel notification, sent with no-wait; only for clients that declare the capability. */
    public static void basicCancel(ByteBuf out, int channel, String consumerTag) {
        int frame = begin(out, channel, MethodId.BASIC_CANCEL);
        shortString(out, consumerTag);
        out.writeByte(1);
        end(out, frame);
    }

    public static void basicCancelOk(ByteBuf out, int channel, String consumerTag) {
        int frame = begin(out, channel, MethodId.BASIC_CANCEL_OK);
        shortString(out, consumerTag);
        end(out, frame);
    }

    public static void basicGetEmpty(ByteBuf out, int channel) {
        int frame = begin(out, channel, MethodId.BASIC_GET_EMPTY);
        out.writeByte(0);
        end(out, frame);
    }

    public static void heartbeat(ByteBuf out) {
        prefix(out, FrameFormat.HEARTBEAT, 0, 0);
        out.writeByte(FrameFormat.END);
    }

    // ---- basic, messages and confirms --------------------------------------------------------------------------

    /** Writes a publisher confirm. */
    public static void basicAck(ByteBuf out, int channel, long deliveryTag, boolean multiple) {
        confirm(out, channel, MethodId.BASIC_ACK, deliveryTag, multiple);
    }

    /** Writes a negative publisher confirm (RabbitMQ extension). The requeue bit is unused. */
    public static void basicNack(ByteBuf out, int channel, long deliveryTag, boolean multiple) {
        confirm(out, channel, MethodId.BASIC_NACK, deliveryTag, multiple);
    }

    /** Must be followed by a {@link #contentHeader} and the body frames. */
    public static void basicDeliver(
            ByteBuf out, int channel, ShortString consumerTag, long deliveryTag, boolean redelivered,
            ShortString exchange, ShortString routingKey) {
        byte[] tag = consumerTag.wire();
        byte[] exchangeName = exchange.wire();
        byte[] key = routingKey.wire();
        int size = METHOD_ID_LENGTH + tag.length + Long.BYTES + 1 + exchangeName.length + key.length;
        out.ensureWritable(size + FrameFormat.OVERHEAD);
        prefix(out, FrameFormat.METHOD, channel, size, MethodId.BASIC_DELIVER);
        out.writeBytes(tag);
        out.writeLong(deliveryTag);
        out.writeByte(redelivered ? 1 : 0);
        out.writeBytes(exchangeName);
        out.writeBytes(key);
        out.writeByte(FrameFormat.END);
    }

    /** Must be followed by a {@link #contentHeader} and the body frames. */
    public static void basicGetOk(
            ByteBuf out, int channel, long deliveryTag, boolean redelivered, ShortString exchange,
            ShortString routingKey, long messageCount) {
        int frame = begin(out, channel, MethodId.BASIC_GET_OK);
        out.writeLong(deliveryTag).writeByte(redelivered ? 1 : 0);
        out.writeBytes(exchange.wire()).writeBytes(routingKey.wire());
        count(out, messageCount);
        end(out, frame);
    }

    /** Must be followed by a {@link #contentHeader} and the body frames. */
    public static void basicReturn(
            ByteBuf out, int channel, int replyCode, String replyText, ShortString exchange, ShortString routingKey) {
        int frame = begin(out, channel, MethodId.BASIC_RETURN);
        out.writeShort(replyCode);
        text(out, replyText);
        out.writeBytes(exchange.wire()).writeBytes(routingKey.wire());
        end(out, frame);
    }

    /** Returns the size of a content header frame. The frame cannot be split, so it must fit frame-max. */
    public static int contentHeaderLength(byte[] properties) {
        return FrameFormat.OVERHEAD + FrameFormat.CONTENT_HEADER_FIXED + properties.length;
    }

    /** @param properties see {@link BasicProperties#bytes} */
    public static void contentHeader(ByteBuf out, int channel, long bodySize, byte[] properties) {
        prefix(out, FrameFormat.HEADER, channel, FrameFormat.CONTENT_HEADER_FIXED + properties.length, BASIC << 16);
        out.writeLong(bodySize).writeBytes(properties).writeByte(FrameFormat.END);
    }

    /** Writes a body frame prefix. The caller writes the payload and {@link FrameFormat#END}. */
    public static void bodyFrameStart(ByteBuf out, int channel, int length) {
        prefix(out, FrameFormat.BODY, channel, length);
    }

    // ---- primitives

    private static void prefix(ByteBuf out, int type, int channel, int size) {
        out.writeMedium(type << Short.SIZE | channel).writeInt(size);
    }

    /** Also writes the first four bytes of the payload. It uses few writes, because the buffer checks each. */
    private static void prefix(ByteBuf out, int type, int channel, int size, int first) {
        out.writeMedium(type << Short.SIZE | channel)
                .writeLong((long) size << Integer.SIZE | Integer.toUnsignedLong(first));
    }

    /** Begins a method frame whose size is not known yet. */
    static int begin(ByteBuf out, int channel, int method) {
        int frame = out.writerIndex();
        prefix(out, FrameFormat.METHOD, channel, 0);
        out.writeInt(method);
        return frame;
    }

    static void end(ByteBuf out, int frame) {
        out.setInt(frame + FrameFormat.PREFIX - Integer.BYTES, out.writerIndex() - frame - FrameFormat.PREFIX);
        out.writeByte(FrameFormat.END);
    }

    /** Writes a method that has no arguments, such as {@link MethodId#TX_COMMIT_OK}. */
    public static void empty(ByteBuf out, int channel, int method) {
        prefix(out, FrameFormat.METHOD, channel, METHOD_ID_LENGTH);
        out.writeInt(method).writeByte(FrameFormat.END);
    }

    private static void bits(ByteBuf out, int channel, int method, boolean bit) {
        prefix(out, FrameFormat.METHOD, channel, METHOD_ID_LENGTH + 1);
        out.writeInt(method).writeByte(bit ? 1 : 0).writeByte(FrameFormat.END);
    }

    private static void confirm(ByteBuf out, int channel, int method, long deliveryTag, boolean multiple) {
        out.ensureWritable(FrameFormat.OVERHEAD + METHOD_ID_LENGTH + Long.BYTES + 1);
        prefix(out, FrameFormat.METHOD, channel, METHOD_ID_LENGTH + Long.BYTES + 1);
        out.writeInt(method).writeLong(deliveryTag).writeByte(multiple ? 1 : 0).writeByte(FrameFormat.END);
    }

    private static void close(ByteBuf out, int channel, int close, int replyCode, String replyText, int method) {
        int frame = begin(out, channel, close);
        out.writeShort(replyCode);
        text(out, replyText);
        out.writeInt(method);
        end(out, frame);
    }

    static void shortString(ByteBuf out, String value) {
        out.writeBytes(ShortString.encode(value));
    }

    /** Writes human-readable text, truncated to fit a short string. */
    private static void text(ByteBuf out, String value) {
        byte[] bytes = Utf8.encodeAtMost(value, ShortString.MAX_BYTES);
        out.writeByte(bytes.length).writeBytes(bytes);
    }

    static void longString(ByteBuf out, byte[] bytes) {
        out.writeInt(bytes.length).writeBytes(bytes);
    }

    private static void count(ByteBuf out, long count) {
        out.writeInt((int) Math.min(count, 0xFFFF_FFFFL));
    }
}
