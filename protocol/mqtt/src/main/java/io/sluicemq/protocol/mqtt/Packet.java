package io.sluicemq.protocol.mqtt;

import io.netty.buffer.ByteBufUtil;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.session.ResumableSession.Subscription;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.protocol.common.producer.StoredBody;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A decoded packet that must be processed in order. It does not refer to the input buffer. */
sealed interface Packet {
    int CONNECT = 1;
    int CONNACK = 2;
    int PUBLISH = 3;
    int PUBACK = 4;
    int PUBREC = 5;
    int PUBREL = 6;
    int PUBCOMP = 7;
    int SUBSCRIBE = 8;
    int SUBACK = 9;
    int UNSUBSCRIBE = 10;
    int UNSUBACK = 11;
    int PINGREQ = 12;
    int PINGRESP = 13;
    int DISCONNECT = 14;

    /** @param key null if the topic has too many levels */
    record Publish(
            int qos, boolean retain, int packetId, @Nullable String key, PacketProperties properties, byte[] body,
            StoredBody stored) implements Packet {

        /** Estimates the heap of its message, without the fixed overhead. A long topic is in the header too. */
        int contentBytes() {
            int topicBytes =
                    key == null || PublishDestination.fits(key) ? 0 : 2 * key.length() + ByteBufUtil.utf8Bytes(key);
            return topicBytes + properties.forwarded.length + body.length;
        }

        Publish withBody(byte[] bytes, StoredBody chunks) {
            return new Publish(qos, retain, packetId, key, properties, bytes, chunks);
        }
    }

    /** A large PUBLISH that the user may not send, without its payload. */
    record Denied(Publish publish, BrokerError error) implements Packet {}

    record Release(int packetId) implements Packet {}

    /**
     * SUBSCRIBE or UNSUBSCRIBE.
     *
     * @param filters an invalid one is null
     */
    record Filters(int type, int packetId, List<@Nullable Subscription> filters, int bytes) implements Packet {}

    /** The last step of the input: a DISCONNECT, an error or the end of the socket. */
    record End(Runnable action) implements Packet {}
}
