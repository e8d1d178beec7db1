package io.sluicemq.protocol.amqp091.codec;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The connection methods a client can send on channel 0. Components follow the specification (reference §1.4), with
 * unsigned fields widened. Tables are immutable.
 */
public sealed interface ConnectionMethod extends ClientMethod {

    /** The selected SASL mechanism and its initial response, which is secret and never printed. */
    record StartOk(
            Map<String, @Nullable Object> clientProperties, String mechanism, byte[] response, String locale)
            implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_START_OK;
        }
    }

    /** The secret response to a SASL challenge. */
    record SecureOk(byte[] response) implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_SECURE_OK;
        }
    }

    /** The client's limits; 0 means no limit or no heartbeats. The heartbeat is in seconds. */
    record TuneOk(int channelMax, long frameMax, int heartbeat) implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_TUNE_OK;
        }
    }

    record Open(String virtualHost) implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_OPEN;
        }
    }

    record Close(int replyCode, String replyText, int classId, int methodId) implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_CLOSE;
        }
    }

    record CloseOk() implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_CLOSE_OK;
        }
    }

    /** RabbitMQ extension that renews the credentials of an open connection. */
    record UpdateSecret(byte[] newSecret, String reason) implements ConnectionMethod {
        @Override
        public int id() {
            return MethodId.CONNECTION_UPDATE_SECRET;
        }
    }
}
