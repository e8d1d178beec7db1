package io.sluicemq.protocol.amqp091.codec;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The connection methods a client can send on channel 0. Components follow the specification (reference §1.4), with
 * unsigned fields widened. Tables are immutable.
 */
public sealed interface ConnectionMethod {

    /** The selected SASL mechanism and its initial response, which is secret and never printed. */
    record StartOk(
            Map<String, @Nullable Object> clientProperties, String mechanism, byte[] response, String locale)
            implements ConnectionMethod {}

    /** The secret response to a SASL challenge. */
    record SecureOk(byte[] response) implements ConnectionMethod {}

    /** The client's limits; 0 means no limit or no heartbeats. The heartbeat is in seconds. */
    record TuneOk(int channelMax, long frameMax, int heartbeat) implements ConnectionMethod {}

    record Open(String virtualHost) implements ConnectionMethod {}

    record Close(int replyCode, String replyText, int classId, int methodId) implements ConnectionMethod {}

    record CloseOk() implements ConnectionMethod {}

    /** RabbitMQ extension that renews the credentials of an open connection. */
    record UpdateSecret(byte[] newSecret, String reason) implements ConnectionMethod {}
}
