package io.sluicemq.hostile.fuzz;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp010.Amqp010Provider;
import io.sluicemq.protocol.amqp010.codec.SegmentFrames;
import io.sluicemq.protocol.amqp010.codec.StructBuilder;
import io.sluicemq.protocol.amqp010.codec.StructType;
import io.sluicemq.protocol.amqp091.codec.RawArguments;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.conversion.QpidMapListCodec;
import java.util.List;
import java.util.Map;

/** AMQP 0-10. */
final class FuzzedAmqp010 implements FuzzedProtocol {

    private static final SegmentFrames FRAMES = new SegmentFrames(0, SegmentFrames.MIN_FRAME_MAX);
    private static final String QUEUE = "amqp010";

    @Override
    public String name() {
        return "amqp010";
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return new Amqp010Provider().create(context);
    }

    private static byte[] frames(StructBuilder... methods) {
        ByteBuf out = Unpooled.buffer();
        for (StructBuilder method : methods) {
            FRAMES.write(out, method);
        }
        return ByteBufUtil.getBytes(out);
    }

    @Override
    public byte[] login() {
        return RawFrames.join(RawFrames.protocolHeader(1, 1, 0, 10), frames(
                StructType.CONNECTION_START_OK.builder().set("mechanism", "PLAIN").set("response", new byte[2])
                        .set("client-properties", Map.of("qpid.session_flow", 1, "qpid.client_version", "6")),
                StructType.CONNECTION_TUNE_OK.builder().set("max-frame-size", 4096).set("heartbeat", 60),
                StructType.CONNECTION_OPEN.builder().set("virtual-host", "/"),
                StructType.SESSION_ATTACH.builder().set("name", "s"),
                StructType.SESSION_COMMAND_POINT.builder().set("command-id", 0).set("command-offset", 0)));
    }

    @Override
    public byte[] subscribe() {
        return subscribe(0);
    }

    private static byte[] subscribe(int acquireMode) {
        return frames(
                StructType.QUEUE_DECLARE.builder().set("queue", QUEUE),
                binding(StructType.EXCHANGE_BIND).set("arguments", Map.of("x-filter-jms-selector", SELECTOR)),
                consumer(StructType.MESSAGE_SUBSCRIBE).set("queue", QUEUE).set("accept-mode", 0)
                        .set("acquire-mode", acquireMode),
                consumer(StructType.MESSAGE_SET_FLOW_MODE).set("flow-mode", 1),
                consumer(StructType.MESSAGE_FLOW).set("unit", 0).set("value", 10),
                consumer(StructType.MESSAGE_FLOW).set("unit", 1).set("value", 1 << 20));
    }

    private static StructBuilder binding(StructType type) {
        return type.builder().set("queue", QUEUE).set("exchange", "amq.fanout").set("binding-key", "k");
    }

    private static StructBuilder consumer(StructType type) {
        return type.builder().set("destination", "c");
    }

    private static StructBuilder transfers(StructType type) {
        return type.builder().setRanges("transfers", 0, 9);
    }

    @Override
    public byte[] publish(byte[] content) {
        List<byte[]> parts = FuzzedProtocol.split(content);
        StructBuilder transfer =
                StructType.MESSAGE_TRANSFER.builder().set("destination", "amq.fanout").set("accept-mode", 1)
                        .set("acquire-mode", 0);
        ByteBuf out = Unpooled.buffer();
        FRAMES.write(out, SegmentFrames.COMMAND, SegmentFrames.FIRST_SEGMENT, transfer.encode());
        FRAMES.write(out, SegmentFrames.HEADER, 0, parts.getFirst());
        FRAMES.write(out, SegmentFrames.BODY, SegmentFrames.LAST_SEGMENT, parts.getLast());
        return ByteBufUtil.getBytes(out);
    }

    @Override
    public List<byte[]> messages() {
        StructBuilder delivery =
                StructType.DELIVERY_PROPERTIES.builder().set("priority", 4).set("delivery-mode", 2).set("ttl", 60_000)
                        .set("timestamp", 1L << 40).set("expiration", 1L << 42).set("routing-key", "k");
        StructBuilder properties = StructType.MESSAGE_PROPERTIES.builder().set("message-id", new byte[16])
                .set("correlation-id", "c")
                .set("reply-to",
                        StructType.REPLY_TO.builder().set("exchange", "amq.topic").set("routing-key", "r").encode())
                .set("content-type", "amqp/map").set("content-encoding", "e").set("app-id", "a")
                .set("application-headers",
                        Map.of("n", 7L, "JMSXGroupID", "g", "x-l", List.of(1, 1.5, Map.of("t", true))));
        return List.of(FuzzedProtocol.content(
                new RawArguments().longString(delivery.encode()).longString(properties.encode()).toBytes(),
                QpidMapListCodec.encode(Map.of("k", 1))));
    }

    @Override
    public List<byte[]> conversations() {
        byte[] message = publish(messages().getFirst());
        return List.of(
                RawFrames.join(subscribe(), message, frames(
                        consumer(StructType.MESSAGE_FLUSH), transfers(StructType.MESSAGE_RELEASE),
                        consumer(StructType.MESSAGE_STOP),
                        StructType.SESSION_COMPLETED.builder().setRanges("commands", 0, 0),
                        StructType.SESSION_FLUSH.builder().set("completed", true), consumer(StructType.MESSAGE_CANCEL),
                        StructType.SESSION_DETACH.builder().set("name", "s"),
                        StructType.SESSION_ATTACH.builder().set("name", "t"))),
                RawFrames.join(subscribe(), frames(StructType.TX_SELECT.builder()), message, frames(
                        StructType.TX_COMMIT.builder(), StructType.EXECUTION_SYNC.builder(),
                        transfers(StructType.MESSAGE_ACCEPT), StructType.TX_ROLLBACK.builder())),
                RawFrames.join(subscribe(1), message, frames(
                        transfers(StructType.MESSAGE_ACQUIRE), transfers(StructType.MESSAGE_REJECT),
                        StructType.EXCHANGE_DECLARE.builder().set("exchange", "x").set("type", "topic"),
                        StructType.EXCHANGE_QUERY.builder().set("name", "x"),
                        binding(StructType.EXCHANGE_BOUND), binding(StructType.EXCHANGE_UNBIND),
                        StructType.QUEUE_QUERY.builder().set("queue", QUEUE),
                        StructType.QUEUE_PURGE.builder().set("queue", QUEUE))));
    }
}
