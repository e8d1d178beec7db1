package io.sluicemq.protocol.core.codec;

/** The type codes of the packets that clients use. HornetQ has only the positive ones. */
public final class PacketType {
    public static final byte PING = 10;
    public static final byte DISCONNECT = 11;
    public static final byte DISCONNECT_CONSUMER = 12;
    public static final byte EXCEPTION = 20;
    public static final byte NULL_RESPONSE = 21;
    public static final byte PACKETS_CONFIRMED = 22;
    public static final byte CREATE_SESSION = 30;
    public static final byte CREATE_SESSION_RESPONSE = 31;
    public static final byte REATTACH_SESSION = 32;
    public static final byte REATTACH_SESSION_RESPONSE = 33;
    public static final byte CREATE_QUEUE = 34;
    public static final byte DELETE_QUEUE = 35;
    public static final byte CREATE_SHARED_QUEUE = 36;
    public static final byte CREATE_CONSUMER = 40;
    public static final byte ACKNOWLEDGE = 41;
    public static final byte EXPIRED = 42;
    public static final byte COMMIT = 43;
    public static final byte ROLLBACK = 44;
    public static final byte QUEUE_QUERY = 45;
    public static final byte QUEUE_QUERY_RESPONSE = 46;
    public static final byte BINDING_QUERY = 49;
    public static final byte BINDING_QUERY_RESPONSE = 50;
    public static final byte START = 67;
    public static final byte STOP = 68;
    public static final byte CLOSE = 69;
    public static final byte CONSUMER_CREDITS = 70;
    public static final byte SEND = 71;
    public static final byte SEND_LARGE = 72;
    public static final byte SEND_CONTINUATION = 73;
    public static final byte CLOSE_CONSUMER = 74;
    public static final byte RECEIVE = 75;
    public static final byte RECEIVE_LARGE = 76;
    public static final byte RECEIVE_CONTINUATION = 77;
    public static final byte FORCE_DELIVERY = 78;
    public static final byte REQUEST_CREDITS = 79;
    public static final byte CREDITS = 80;
    public static final byte INDIVIDUAL_ACKNOWLEDGE = 81;
    public static final byte FAIL_CREDITS = 82;
    public static final byte ADD_METADATA = 105;
    public static final byte ADD_UNIQUE_METADATA = 106;
    public static final byte SUBSCRIBE_TOPOLOGY_V2 = 113;
    public static final byte CLUSTER_TOPOLOGY_V2 = 114;
    public static final byte DISCONNECT_V2 = 124;
    public static final byte CHECK_FOR_FAILOVER = -4;
    public static final byte CHECK_FOR_FAILOVER_REPLY = -5;
    public static final byte CREATE_ADDRESS = -11;
    public static final byte CREATE_QUEUE_V2 = -12;
    public static final byte CREATE_SHARED_QUEUE_V2 = -13;
    public static final byte QUEUE_QUERY_RESPONSE_V3 = -14;
    public static final byte BINDING_QUERY_RESPONSE_V4 = -15;
    public static final byte CREATE_SESSION_V2 = -18;
    public static final byte DISCONNECT_V3 = -19;
    public static final byte CREATE_PRODUCER = -20;
    public static final byte REMOVE_PRODUCER = -21;
    public static final byte BINDING_QUERY_RESPONSE_V5 = -22;

    private PacketType() {}
}
