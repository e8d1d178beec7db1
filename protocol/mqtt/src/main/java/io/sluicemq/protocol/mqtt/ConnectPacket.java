package io.sluicemq.protocol.mqtt;

import static io.sluicemq.protocol.mqtt.MqttException.require;
import static io.sluicemq.protocol.mqtt.ReasonCode.MALFORMED;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.sluicemq.protocol.common.producer.StoredBody;
import org.jspecify.annotations.Nullable;

/**
 * A CONNECT packet (MQTT 5.0 §3.1).
 *
 * @param version the protocol level: 3 for MQTT 3.1, 4 for 3.1.1, or 5
 */
record ConnectPacket(
        int version, boolean cleanStart, int keepAliveSeconds, PacketProperties properties, String clientId,
        Packet.@Nullable Publish will, @Nullable String user, @Nullable String password) {

    /** Mosquitto's bridges set this bit in the protocol level of MQTT 3.1 and 3.1.1. */
    static final int BRIDGE = 0x80;

    /** Returns the version, plus {@link #BRIDGE} if the client has set it. */
    static int readLevel(ByteBuf in) {
        String name = DataTypeCodec.readString(in);
        int level = in.readUnsignedByte();
        int version = level & ~BRIDGE;
        require(name.equals("MQTT") ? version == 4 || level == 5 : name.equals("MQIsdp") && version == 3,
                ReasonCode.UNSUPPORTED_VERSION, "the protocol version is not supported");
        return level;
    }

    static ConnectPacket read(int version, ByteBuf in) {
        int flags = in.readUnsignedByte();
        boolean hasWill = (flags & 0x04) != 0;
        int willQos = flags >> 3 & 3;
        require((flags & 1) == 0 && willQos < 3 && (hasWill || version == 3 || (flags & 0x38) == 0), MALFORMED,
                "the connect flags are not valid");
        int keepAlive = in.readUnsignedShort();
        PacketProperties properties = readProperties(version, in, PacketProperties.OF_CONNECT);
        String clientId = DataTypeCodec.readString(in);
        Packet.Publish will = null;
        if (hasWill) {
            PacketProperties willProperties = readProperties(version, in, PacketProperties.OF_WILL);
            String topic = DataTypeCodec.readString(in);
            require(TopicNames.isName(topic) && !TopicNames.isTooDeep(topic), ReasonCode.INVALID_TOPIC,
                    "the will topic is empty, has a wildcard or has too many levels");
            will = new Packet.Publish(willQos, (flags & 0x20) != 0, 0, TopicNames.toKey(topic), willProperties,
                    DataTypeCodec.readBinary(in), StoredBody.NONE);
        }
        String user = (flags & 0x80) == 0 ? null : DataTypeCodec.readString(in);
        String password = (flags & 0x40) == 0 ? null : new String(DataTypeCodec.readBinary(in), UTF_8);
        return new ConnectPacket(version, (flags & 2) != 0, keepAlive, properties, clientId, will, user, password);
    }

    private static PacketProperties readProperties(int version, ByteBuf in, long allowed) {
        return version == 5 ? PacketProperties.read(in, allowed) : PacketProperties.NONE;
    }
}
