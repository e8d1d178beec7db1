package io.sluicemq.hostile.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.protocol.artemis.CoreProvider;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.address.JmsDestination;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** One dialect of the Core protocol. */
record FuzzedCore(String name, CoreDialect dialect) implements FuzzedProtocol {
    private static final String ADDRESS = "amq.fanout";
    private static final long SESSION = 10;
    private static final long TRANSACTED = 11;

    @Override
    public Protocol create(ProtocolContext context) {
        return new CoreProvider().create(context);
    }

    private static PacketWriter packet(byte type, long channel) {
        return new PacketWriter().begin(type, channel);
    }

    private static byte[] join(PacketWriter... packets) {
        PacketWriter all = new PacketWriter();
        for (PacketWriter packet : packets) {
            packet.end();
            all.bytes(packet.toBytes());
        }
        return all.toBytes();
    }

    private PacketWriter session(long channel) {
        return packet(PacketType.CREATE_SESSION, 1).string("s").int64(channel)
                .int32(dialect == CoreDialect.ARTEMIS ? 136 : 124)
                .nullableString("guest").nullableString("guest").int32(64).bool(false)
                .bool(channel == SESSION).bool(channel == SESSION).int32(100).nulls(2);
    }

    @Override
    public byte[] login() {
        return RawFrames.join(dialect.name().getBytes(UTF_8), join(
                packet(PacketType.PING, 0).int64(60_000), packet(PacketType.SUBSCRIBE_TOPOLOGY_V2, 0).nulls(5),
                session(SESSION)));
    }

    @Override
    public byte[] subscribe() {
        return subscribe(SESSION);
    }

    private byte[] subscribe(long channel) {
        return join(
                packet(PacketType.CREATE_QUEUE_V2, channel).simpleString(ADDRESS).simpleString(name)
                        .nullableSimpleString(SELECTOR)
                        .bool(false).bool(true).bool(true).nulls(2).int32(-1).nulls(16),
                packet(PacketType.CREATE_CONSUMER, channel).int64(0).simpleString(name).nulls(2).bool(true),
                packet(PacketType.CONSUMER_CREDITS, channel).int64(0).int32(1 << 20),
                packet(PacketType.START, channel));
    }

    @Override
    public byte[] publish(byte[] content) {
        return publish(ADDRESS, content);
    }

    private byte[] publish(String address, byte[] content) {
        List<byte[]> parts = FuzzedProtocol.split(content);
        int extra = dialect == CoreDialect.HORNETQ ? Integer.BYTES : 0;
        return join(packet(PacketType.SEND, SESSION).int32(PacketWriter.HEADER_BYTES + extra + parts.getLast().length)
                .bytes(parts.getLast()).nulls(extra).int64(0).nullableSimpleString(address).bytes(parts.getFirst())
                .bool(true));
    }

    private byte[] header(int type) {
        String prefix = "_" + dialect.tag() + "_";
        return new PacketWriter().bool(true).int64(1).int64(2).int8(type).bool(true).int64(1L << 42).int64(1L << 40)
                .int8(4)
                .properties(new TreeMap<>(Map.<String, Object>of(
                        "n", 7L, prefix + "GROUP_ID", "g", prefix + "LARGE_COMPRESSED", false,
                        prefix + "SCHED_DELIVERY", 0L,
                        "JMSCorrelationID", "c", "JMSReplyTo", dialect.prefixed(new JmsDestination("r", true, true)))))
                .toBytes();
    }

    @Override
    public List<byte[]> messages() {
        return List.of(
                FuzzedProtocol.content(header(3), new PacketWriter().nullableSimpleString("text").toBytes()),
                FuzzedProtocol.content(header(5), new PacketWriter().properties(Map.of("k", 1.5)).toBytes()),
                FuzzedProtocol.content(header(6), new PacketWriter().stream(List.of(1, "a longer string")).toBytes()));
    }

    @Override
    public List<byte[]> conversations() {
        return List.of(
                RawFrames.join(subscribe(), publish(messages().getFirst()), join(
                        packet(PacketType.ADD_UNIQUE_METADATA, SESSION).string("jms-client-id").string("c").bool(true),
                        packet(PacketType.REQUEST_CREDITS, SESSION).int32(100).simpleString(ADDRESS),
                        packet(PacketType.FORCE_DELIVERY, SESSION).int64(0).int64(0),
                        packet(PacketType.ACKNOWLEDGE, SESSION).int64(0).int64(1).bool(true),
                        packet(PacketType.QUEUE_QUERY, SESSION).simpleString(name),
                        packet(PacketType.BINDING_QUERY, SESSION).simpleString("jms.queue.q"),
                        packet(PacketType.CLOSE_CONSUMER, SESSION).int64(0),
                        packet(PacketType.DELETE_QUEUE, SESSION).simpleString(name))),
                RawFrames.join(join(session(TRANSACTED)), subscribe(TRANSACTED), join(
                        packet(PacketType.SEND_LARGE, TRANSACTED).int64(0).nullableSimpleString(ADDRESS)
                                .bytes(header(4)),
                        packet(PacketType.SEND_CONTINUATION, TRANSACTED).int32(80).nulls(81).int64(80).bool(true),
                        packet(PacketType.COMMIT, TRANSACTED).int64(1),
                        packet(PacketType.STOP, TRANSACTED),
                        packet(PacketType.ROLLBACK, TRANSACTED).bool(true),
                        packet(PacketType.CLOSE, TRANSACTED))),
                prefixedDestinations(),
                join(
                        xid(PacketType.XA_START), xid(PacketType.XA_END).bool(false), xid(PacketType.XA_PREPARE),
                        packet(PacketType.XA_RECOVER, SESSION), xid(PacketType.XA_COMMIT).bool(false)));
    }

    private static PacketWriter xid(byte type) {
        return packet(type, SESSION).int32(1).int32(1).int8('b').int32(1).int8('g');
    }

    /** The packets of HornetQ's JMS client: address prefixes, the first queue requests, and a default address. */
    private byte[] prefixedDestinations() {
        String tag = dialect.tag();
        byte[] content = messages().getFirst();
        return RawFrames.join(
                join(
                        packet(PacketType.ADD_METADATA, SESSION).string("jms-session").string("").bool(true),
                        packet(PacketType.CREATE_QUEUE, SESSION).simpleString("jms.temptopic.t")
                                .simpleString("jms.temptopic.t").nullableSimpleString("_" + tag + "X=-1")
                                .bool(false).bool(true).bool(true),
                        packet(PacketType.CREATE_SHARED_QUEUE, SESSION).simpleString("jms.topic.t")
                                .simpleString("c.s")
                                .nullableSimpleString(tag + "Durable = 'DURABLE' AND __" + tag + "_CID<>'c'")
                                .bool(true).bool(true),
                        packet(PacketType.QUEUE_QUERY, SESSION).simpleString("c.s"),
                        packet(PacketType.CREATE_CONSUMER, SESSION).int64(0).simpleString("jms.queue.q")
                                .nullableSimpleString(tag + "Expiration > 0").bool(false).bool(true),
                        packet(PacketType.CONSUMER_CREDITS, SESSION).int64(0).int32(-1),
                        packet(PacketType.START, SESSION)),
                publish("jms.queue.q", content), publish(null, content));
    }
}
