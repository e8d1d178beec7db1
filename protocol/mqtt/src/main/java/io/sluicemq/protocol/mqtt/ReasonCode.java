package io.sluicemq.protocol.mqtt;

import io.sluicemq.api.BrokerError;
import io.sluicemq.protocol.common.ClientError;

/** The reason codes that the broker uses (MQTT 5.0 §2.4). */
final class ReasonCode {
    static final int SUCCESS = 0;
    static final int NO_SUBSCRIBERS = 0x10;
    static final int NO_SUBSCRIPTION = 0x11;
    /** The lowest code of a failure, and the only one in a SUBACK of version 3.1.1. */
    static final int UNSPECIFIED = 0x80;

    static final int MALFORMED = 0x81;
    static final int PROTOCOL_ERROR = 0x82;
    static final int IMPLEMENTATION_ERROR = 0x83;
    static final int UNSUPPORTED_VERSION = 0x84;
    static final int INVALID_CLIENT_ID = 0x85;
    static final int BAD_CREDENTIALS = 0x86;
    static final int NOT_AUTHORIZED = 0x87;
    static final int UNAVAILABLE = 0x88;
    static final int SHUTTING_DOWN = 0x8B;
    static final int BAD_AUTHENTICATION_METHOD = 0x8C;
    static final int KEEP_ALIVE_TIMEOUT = 0x8D;
    static final int TAKEN_OVER = 0x8E;
    static final int INVALID_FILTER = 0x8F;
    static final int INVALID_TOPIC = 0x90;
    static final int ID_NOT_FOUND = 0x92;
    static final int RECEIVE_MAXIMUM_EXCEEDED = 0x93;
    static final int INVALID_ALIAS = 0x94;
    static final int TOO_LARGE = 0x95;
    static final int QUOTA_EXCEEDED = 0x97;
    static final int ADMINISTRATIVE_ACTION = 0x98;

    private ReasonCode() {}

    /** Returns a code that is valid in every packet that has codes for failures. */
    static int of(BrokerError error) {
        return switch (ClientError.of(error).category()) {
            case UNAUTHORIZED_ACCESS, NOT_ALLOWED -> NOT_AUTHORIZED;
            case RESOURCE_LIMIT_EXCEEDED -> QUOTA_EXCEEDED;
            default -> IMPLEMENTATION_ERROR;
        };
    }

    /** Returns the CONNACK return code of version 3 (MQTT 3.1.1 §3.2.2.3), or -1 if it has none for the reason. */
    static int toReturnCode(int reason) {
        return switch (reason) {
            case UNSUPPORTED_VERSION -> 1;
            case INVALID_CLIENT_ID -> 2;
            case UNAVAILABLE, QUOTA_EXCEEDED, IMPLEMENTATION_ERROR -> 3;
            case BAD_CREDENTIALS -> 4;
            case NOT_AUTHORIZED -> 5;
            default -> -1;
        };
    }
}
