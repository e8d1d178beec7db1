package io.sluicemq.protocol.mqtt;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.protocol.common.InMemoryBroker;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/** An MQTT 5 client that shares no code with the broker, and shows the packets that it receives as text. */
final class MqttWireClient {
    static final int RETAIN = 1;
    static final int QOS_1 = 2;
    static final int QOS_2 = 4;

    /** The session expires after an hour, and the client accepts four unacknowledged deliveries. */
    private static final byte[] PROPERTIES = HexFormat.of().parseHex("081100000e10210004");

    final InMemoryBroker.Connection connection;

    private final List<Integer> unacknowledged = new ArrayList<>();
    /** The topics of the messages that have arrived with QoS 1. */
    final List<String> topicsWithQos = new ArrayList<>();
    private int lastId;

    MqttWireClient(InMemoryBroker broker) {
        connection = broker.connect();
    }

    /** The user has the name of the client ID. */
    static byte[] connectPacket(String id) {
        return packet(0x10, "MQTT", (byte) 5, (byte) 0xC0, 0, PROPERTIES, id, id, InMemoryBroker.PASSWORD);
    }

    static MqttWireClient connect(InMemoryBroker broker, String id) {
        MqttWireClient client = new MqttWireClient(broker);
        assertThat(client.call(connectPacket(id))).startsWith("CONNACK 00");
        return client;
    }

    /** The session ends with the connection, so it does not wait for the journal. */
    static MqttWireClient connectTransient(InMemoryBroker broker, String id) {
        MqttWireClient client = new MqttWireClient(broker);
        assertThat(client.call(packet(0x10, "MQTT", (byte) 5, (byte) 0xC2, 0, (byte) 0, id, id,
                InMemoryBroker.PASSWORD))).containsExactly("CONNACK 00");
        return client;
    }

    /** Retains a message that expires after a second. */
    void publishExpiring(String topic, String text) {
        call(packet(0x30 | QOS_1 | RETAIN, topic, ++lastId, (byte) 5, (byte) 2, 0, 1, text.getBytes(UTF_8)));
    }

    /** The will has the text "gone" and QoS 1, and is retained. */
    static MqttWireClient connectWithWill(InMemoryBroker broker, String id, String topic, int delaySeconds) {
        MqttWireClient client = new MqttWireClient(broker);
        assertThat(client.call(packet(0x10, "MQTT", (byte) 5, (byte) 0xEC, 0, PROPERTIES, id, (byte) 5, (byte) 0x18, 0,
                delaySeconds, topic, "gone", id, InMemoryBroker.PASSWORD))).containsExactly("CONNACK 00");
        return client;
    }

    /** Encodes strings, byte arrays, bytes and two-byte integers. */
    static byte[] packet(int first, Object... fields) {
        ByteBuf content = Unpooled.buffer();
        for (Object field : fields) {
            switch (field) {
                case Byte value -> content.writeByte(value);
                case Integer value -> content.writeShort(value);
                case String text -> content.writeShort(text.length()).writeBytes(text.getBytes(UTF_8));
                default -> content.writeBytes((byte[]) field);
            }
        }
        ByteBuf out = Unpooled.buffer().writeByte(first);
        int rest = content.readableBytes();
        for (; rest > 127; rest >>= 7) {
            out.writeByte(rest | 128);
        }
        return ByteBufUtil.getBytes(out.writeByte(rest).writeBytes(content));
    }

    byte[] publishPacket(String topic, int flags, String text) {
        return packet(0x30 | flags, topic, flags < QOS_1 ? new byte[0] : ++lastId, (byte) 0, text.getBytes(UTF_8));
    }

    static byte[] subscribePacket(String filter) {
        return packet(0x82, 1, (byte) 0, filter, (byte) 1);
    }

    List<String> publish(String topic, int flags, String text) {
        return call(publishPacket(topic, flags, text));
    }

    /** Subscribes with QoS 1, and acknowledges and returns the messages that follow. */
    List<String> subscribe(String filter) {
        connection.send(subscribePacket(filter));
        List<String> received = receiveAll();
        assertThat(received.removeFirst()).isEqualTo("SUBACK 01");
        return received;
    }

    List<String> call(byte[] packet) {
        connection.send(packet);
        return receive();
    }

    /** Answers the unacknowledged messages with reason 0x80. */
    void rejectAll() {
        while (!unacknowledged.isEmpty()) {
            connection.send(packet(0x40, unacknowledged.removeFirst(), (byte) 0x80));
        }
    }

    /** Acknowledges messages until no more arrive. */
    List<String> receiveAll() {
        List<String> all = receive();
        while (!unacknowledged.isEmpty()) {
            all.addAll(call(packet(0x40, unacknowledged.removeFirst())));
        }
        return all;
    }

    /** Returns texts such as {@code PUBACK 10}, {@code topic=text} and {@code retained topic=text}. */
    List<String> receive() {
        List<String> packets = new ArrayList<>();
        for (ByteBuf in = Unpooled.wrappedBuffer(connection.takeBytes()); in.isReadable();) {
            int first = in.readUnsignedByte();
            ByteBuf content = in.readSlice(readVarint(in));
            packets.add(switch (first >> 4) {
                case 2 -> withReason("CONNACK", content, 1);
                case 3 -> readPublish(first, content);
                case 4 -> withReason("PUBACK", content, 2);
                case 5 -> withReason("PUBREC", content, 2);
                case 7 -> withReason("PUBCOMP", content, 2);
                case 9 -> withReason("SUBACK", content, 3);
                case 11 -> withReason("UNSUBACK", content, 3);
                case 13 -> "PINGRESP";
                case 14 -> withReason("DISCONNECT", content, 0);
                default -> throw new AssertionError("unexpected packet " + first);
            });
        }
        return packets;
    }

    private String readPublish(int first, ByteBuf content) {
        CharSequence topic = content.readCharSequence(content.readUnsignedShort(), UTF_8);
        if ((first & QOS_1) != 0) {
            unacknowledged.add(content.readUnsignedShort());
            topicsWithQos.add(topic.toString());
        }
        content.skipBytes(readVarint(content));
        return ((first & RETAIN) == 0 ? "" : "retained ") + topic + "=" + content.toString(UTF_8);
    }

    private static String withReason(String type, ByteBuf content, int at) {
        return "%s %02x".formatted(type, at < content.readableBytes() ? content.getUnsignedByte(at) : 0);
    }

    private static int readVarint(ByteBuf in) {
        int next = in.readUnsignedByte();
        return next < 128 ? next : (next & 127) | readVarint(in) << 7;
    }
}
