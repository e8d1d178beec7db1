package io.sluicemq.protocol.artemis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.common.InMemoryBroker;
import io.sluicemq.protocol.common.InMemoryBroker.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A packet-level client. Each call runs the broker until it is idle, and returns the replies other than messages. */
final class CoreWireClient {
    static final String USER = "ann";
    static final long CONSUMER = 7;
    static final int UNLIMITED = -1;

    /** The last version in which a commit without a correlation ID has a response. */
    static final int VERSION = 131;

    enum SessionMode { AUTO_COMMIT, TRANSACTED, XA }

    /** @param code the first field of a response to a login, an exception or a credit, or the result of an XA call */
    record CoreReply(byte type, int code) {
        static final CoreReply OK = new CoreReply(PacketType.NULL_RESPONSE, 0);
        static final CoreReply DISCONNECT = new CoreReply(PacketType.DISCONNECT, 0);

        static CoreReply error(int code) {
            return new CoreReply(PacketType.EXCEPTION, code);
        }
    }

    record CoreDelivery(long id, int count, Map<String, Object> properties, StringBuilder body) {}

    final Connection connection;
    final List<CoreDelivery> deliveries = new ArrayList<>();

    /** The channel of the session that the methods use. */
    long channel = 10;

    private final CoreDialect dialect;

    CoreWireClient(Connection connection, CoreDialect dialect) {
        this.connection = connection;
        this.dialect = dialect;
        connection.send(dialect.name().getBytes(UTF_8));
    }

    PacketWriter packet(byte type) {
        return new PacketWriter().begin(type, channel);
    }

    static byte[] ping() {
        PacketWriter out = new PacketWriter().begin(PacketType.PING, 0).int64(60_000);
        out.end();
        return out.toBytes();
    }

    List<CoreReply> call(PacketWriter packet) {
        packet.end();
        connection.send(packet.toBytes());
        return replies();
    }

    List<CoreReply> replies() {
        List<CoreReply> replies = new ArrayList<>();
        for (byte[] frame : connection.takeFrames()) {
            PacketReader in = new PacketReader(frame);
            byte type = in.int8();
            in.int64();
            switch (type) {
                case PacketType.RECEIVE -> readMessage(in);
                case PacketType.RECEIVE_LARGE -> readLargeHeader(in);
                case PacketType.RECEIVE_CONTINUATION ->
                    deliveries.getLast().body().append(new String(in.bytes(in.int32()), UTF_8));
                case PacketType.EXCEPTION, PacketType.CREATE_SESSION_RESPONSE, PacketType.CREDITS ->
                    replies.add(new CoreReply(type, in.int32()));
                case PacketType.XA_RESPONSE -> replies.add(new CoreReply(type, in.bool() ? in.int32() : 0));
                default -> replies.add(new CoreReply(type, 0));
            }
        }
        return replies;
    }

    private void readMessage(PacketReader in) {
        String body = new String(in.bytes(in.int32() - PacketWriter.HEADER_BYTES - endOfMessageBytes()), UTF_8);
        in.skip(endOfMessageBytes());
        long id = in.int64();
        Map<String, Object> properties = readProperties(in);
        assertThat(in.int64()).isEqualTo(CONSUMER);
        deliveries.add(new CoreDelivery(id, in.int32(), properties, new StringBuilder(body)));
    }

    private void readLargeHeader(PacketReader in) {
        assertThat(in.int64()).isEqualTo(CONSUMER);
        int count = in.int32();
        in.int64(); // size
        deliveries.add(new CoreDelivery(in.int64(), count, readProperties(in), new StringBuilder()));
    }

    private static Map<String, Object> readProperties(PacketReader in) {
        in.nullableSimpleString(); // address
        in.skip(20); // from the absent UUID to the priority
        return in.properties();
    }

    private int endOfMessageBytes() {
        return dialect == CoreDialect.HORNETQ ? Integer.BYTES : 0;
    }

    /** Returns the bodies of all deliveries so far. */
    List<String> bodies() {
        assertThat(replies()).isEmpty();
        return deliveries.stream().map(delivery -> delivery.body().toString()).toList();
    }

    List<CoreReply> createSession(String user, String password, int version, SessionMode mode) {
        boolean autoCommit = mode == SessionMode.AUTO_COMMIT;
        return call(new PacketWriter().begin(PacketType.CREATE_SESSION, 1).string("s").int64(channel).int32(version)
                .nullableString(user).nullableString(password).int32(100 << 10).bool(mode == SessionMode.XA)
                .bool(autoCommit).bool(autoCommit).int32(-1).bool(false).nullableString(null));
    }

    CoreWireClient open(SessionMode mode) {
        assertThat(createSession(USER, InMemoryBroker.PASSWORD, VERSION, mode))
                .containsExactly(new CoreReply(PacketType.CREATE_SESSION_RESPONSE, VERSION));
        return this;
    }

    static String address(String queue) {
        return "jms.queue." + queue;
    }

    /** Writes a message's ID, its address, and its header up to the properties. */
    private static PacketWriter header(PacketWriter out, String queue) {
        return out.int64(0).nullableSimpleString(address(queue)).bool(false).int8(4).bool(false).int64(0).int64(1)
                .int8(4);
    }

    /** Returns a send packet up to the properties. */
    PacketWriter beginSend(String queue, String body) {
        int endOfBody = PacketWriter.HEADER_BYTES + endOfMessageBytes() + body.length();
        return header(packet(PacketType.SEND).int32(endOfBody).bytes(body.getBytes(UTF_8))
                .nulls(endOfMessageBytes()), queue);
    }

    List<CoreReply> send(String queue, String body) {
        return send(queue, body, Map.of());
    }

    List<CoreReply> send(String queue, String body, Map<String, ?> properties) {
        return call(beginSend(queue, body).properties(properties).bool(true));
    }

    List<CoreReply> beginLarge(String queue, Map<String, ?> properties) {
        return call(header(packet(PacketType.SEND_LARGE), queue).properties(properties));
    }

    List<CoreReply> continueLarge(String chunk, boolean last) {
        PacketWriter out = packet(PacketType.SEND_CONTINUATION).int32(chunk.length()).bytes(chunk.getBytes(UTF_8));
        return call((last ? out.bool(false).int64(-1) : out.bool(true)).bool(true));
    }

    List<CoreReply> requestCredit(String queue, int bytes) {
        return call(packet(PacketType.REQUEST_CREDITS).int32(bytes).simpleString(address(queue)));
    }

    List<CoreReply> createConsumer(String queue) {
        return call(packet(PacketType.CREATE_CONSUMER).int64(CONSUMER).simpleString(address(queue))
                .nullableSimpleString(null).bool(false).bool(true));
    }

    List<CoreReply> grant(int bytes) {
        return call(packet(PacketType.CONSUMER_CREDITS).int64(CONSUMER).int32(bytes));
    }

    /** Creates the queue unless it exists, as the JMS client does. */
    CoreWireClient consume(String queue, int creditBytes) {
        call(packet(PacketType.CREATE_QUEUE).simpleString(address(queue)).simpleString(address(queue))
                .nullableSimpleString(null).bool(true).bool(false).bool(true));
        assertThat(createConsumer(queue)).hasSize(1).noneMatch(reply -> reply.type() == PacketType.EXCEPTION);
        assertThat(grant(creditBytes)).isEmpty();
        assertThat(call(packet(PacketType.START))).isEmpty();
        return this;
    }

    List<CoreReply> acknowledge(byte type, long messageId) {
        return call(packet(type).int64(CONSUMER).int64(messageId).bool(true));
    }

    List<CoreReply> acknowledgeAll() {
        return acknowledge(PacketType.ACKNOWLEDGE, deliveries.getLast().id());
    }

    List<CoreReply> commit() {
        return call(packet(PacketType.COMMIT));
    }

    List<CoreReply> rollback() {
        return call(packet(PacketType.ROLLBACK).bool(false));
    }

    /** Returns the XA result code. An end succeeds, and a commit has two phases. */
    int xa(byte type, char branch) {
        PacketWriter out = packet(type).int32(1).int32(1).int8(branch).int32(1).int8('g');
        List<CoreReply> replies =
                call(type == PacketType.XA_END || type == PacketType.XA_COMMIT ? out.bool(false) : out);
        assertThat(replies).extracting(CoreReply::type).containsExactly(PacketType.XA_RESPONSE);
        return replies.getFirst().code();
    }
}
