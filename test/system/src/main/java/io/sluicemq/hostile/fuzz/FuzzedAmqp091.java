package io.sluicemq.hostile.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp091.Amqp091Provider;
import io.sluicemq.protocol.amqp091.codec.RawArguments;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.conversion.QpidJmsBodyCodec;
import io.sluicemq.protocol.common.conversion.QpidMapListCodec;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;

/** AMQP 0-8, 0-9 or 0-9-1. */
record FuzzedAmqp091(String name, int version, String product) implements FuzzedProtocol {

    private static final Consumer<RawArguments> NONE = _ -> {};
    private static final Consumer<RawArguments> FILTER = out -> out.field("x-filter-jms-selector", SELECTOR);

    @Override
    public Protocol create(ProtocolContext context) {
        return new Amqp091Provider().create(context);
    }

    @Override
    public byte[] login() {
        return RawFrames.join(
                new RawArguments().bytes("AMQP".getBytes(UTF_8)).longInt(version).toBytes(),
                RawFrames.startOk(out -> out.field("product", product), "PLAIN", new byte[2], "en_US"),
                RawFrames.tuneOk(16, 8192, 60),
                RawFrames.connectionOpen("/"),
                RawFrames.channelOpen(1));
    }

    @Override
    public byte[] subscribe() {
        return RawFrames.join(
                RawFrames.queueDeclare(1, name, out -> out.field("x-dead-letter-exchange", "amq.fanout")),
                RawFrames.queueBind(1, name, "amq.fanout", "", false, FILTER),
                RawFrames.consume(1, name, "c", NONE));
    }

    @Override
    public byte[] publish(byte[] content) {
        return publish("amq.fanout", content);
    }

    private static byte[] publish(String exchange, byte[] content) {
        List<byte[]> parts = FuzzedProtocol.split(content);
        byte[] body = parts.getLast();
        return RawFrames.join(
                RawFrames.publish(1, exchange, "q", true, false),
                RawFrames.header(1, body.length, parts.getFirst()),
                body.length == 0 ? body : RawFrames.body(1, body));
    }

    static byte[] properties(String contentType) {
        return new RawArguments()
                .shortInt(0xBFE0)
                .shortString(contentType)
                .table(out -> out.field("n", 7).field("s", "abc").field("t", true).field("JMSXGroupID", "g")
                        .field("JMSXGroupSeq", 1)
                        .field("d", 'D', value -> value.octet(2).longInt(5))
                        .field("x-death", 'A',
                                array -> array.table(item -> item.octet('F').table(FuzzedAmqp091::death))))
                .octet(2)
                .octet(4)
                .shortString("urn:uuid:" + new UUID(1, 2))
                .shortString("direct://amq.direct//r?routingkey='r'")
                .shortString("60000")
                .shortString("ID:" + new UUID(3, 4))
                .longLong(1_700_000_000)
                .shortString("type")
                .toBytes();
    }

    private static void death(RawArguments out) {
        out.field("queue", "q").field("reason", "expired").field("exchange", "")
                .field("count", 'l', value -> value.longLong(1))
                .field("time", 'T', value -> value.longLong(1))
                .field("routing-keys", 'A', array -> array.table(item -> item.octet('S').longString("k")));
    }

    @Override
    public List<byte[]> messages() {
        return List.of(
                FuzzedProtocol.content(properties("text/plain"), "text".getBytes(UTF_8)),
                typed("amqp/map", QpidMapListCodec.encode(Map.of("k", List.of(1, 2L, "s", 1.5, Map.of("t", true))))),
                typed("amqp/list", HexFormat.of().parseHex("00000009000000012100000007")),
                typed("jms/stream-message", QpidJmsBodyCodec.encode(List.of(1, 2L, "s", 1.5, true), false)),
                typed("jms/map-message", HexFormat.of().parseHex("000000016b000600000007")));
    }

    private static byte[] typed(String contentType, byte[] body) {
        return FuzzedProtocol.content(new RawArguments().shortInt(0x8000).shortString(contentType).toBytes(), body);
    }

    @Override
    public List<byte[]> conversations() {
        byte[] content = typed("text/plain", new byte[3]);
        byte[] message = publish(content);
        return List.of(
                RawFrames.join(
                        RawFrames.confirmSelect(1, false), RawFrames.qos(1, 0, 2, true), subscribe(), message,
                        publish(messages().getFirst()), RawFrames.ack(1, 1, false), RawFrames.nack(1, 2, true, false),
                        RawFrames.channelFlow(1, false), RawFrames.recoverAsync(1, false),
                        RawFrames.channelFlow(1, true),
                        RawFrames.cancel(1, "c", false), RawFrames.recover(1, true), RawFrames.heartbeat()),
                RawFrames.join(
                        subscribe(), RawFrames.txSelect(1), message, RawFrames.txCommit(1),
                        RawFrames.reject(1, 1, true),
                        message, RawFrames.txRollback(1), RawFrames.channelOpen(2), RawFrames.channelClose(1, 200, "")),
                RawFrames.join(
                        RawFrames.exchangeDeclare(1, "x", "topic", out -> out.field("alternate-exchange", "amq.match")),
                        RawFrames.queueDeclare(1, "q", out -> out.field("x-message-ttl", 50).field("x-max-length", 2)
                                .field("x-max-priority", 3).field("qpid.group_header_key", "s")),
                        RawFrames.queueBind(1, "q", "x", "#.*", false, NONE),
                        RawFrames.exchangeBind(1, "amq.match", "x", "q", false, NONE),
                        publish("x", content),
                        RawFrames.consume(1, "q", "b",
                                out -> out.field("x-filter-no-consume", true).field("x-filter-auto-close", true)),
                        RawFrames.get(1, "q", false), RawFrames.exchangeBound(1, "x", "k", "q"),
                        RawFrames.queueUnbind(1, "q", "x", "#.*", NONE), RawFrames.queuePurge(1, "q", false),
                        RawFrames.queueDelete(1, "q"), RawFrames.exchangeDelete(1, "x", false, false)));
    }
}
