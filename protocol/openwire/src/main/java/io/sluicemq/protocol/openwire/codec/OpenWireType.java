package io.sluicemq.protocol.openwire.codec;

/** The type codes of OpenWire's data structures. */
public final class OpenWireType {
    public static final int WIRE_FORMAT_INFO = 1;
    public static final int BROKER_INFO = 2;
    public static final int CONNECTION_INFO = 3;
    public static final int SESSION_INFO = 4;
    public static final int CONSUMER_INFO = 5;
    public static final int PRODUCER_INFO = 6;
    public static final int TRANSACTION_INFO = 7;
    public static final int DESTINATION_INFO = 8;
    public static final int REMOVE_SUBSCRIPTION_INFO = 9;
    public static final int KEEP_ALIVE_INFO = 10;
    public static final int SHUTDOWN_INFO = 11;
    public static final int REMOVE_INFO = 12;
    public static final int CONNECTION_ERROR = 16;
    public static final int CONSUMER_CONTROL = 17;
    public static final int CONNECTION_CONTROL = 18;
    public static final int PRODUCER_ACK = 19;
    public static final int MESSAGE_PULL = 20;
    public static final int MESSAGE_DISPATCH = 21;
    public static final int MESSAGE_ACK = 22;
    public static final int MESSAGE = 23;
    public static final int BYTES_MESSAGE = 24;
    public static final int MAP_MESSAGE = 25;
    public static final int OBJECT_MESSAGE = 26;
    public static final int STREAM_MESSAGE = 27;
    public static final int TEXT_MESSAGE = 28;
    public static final int BLOB_MESSAGE = 29;
    public static final int RESPONSE = 30;
    public static final int EXCEPTION_RESPONSE = 31;
    public static final int DATA_ARRAY_RESPONSE = 33;
    public static final int INTEGER_RESPONSE = 34;
    public static final int QUEUE = 100;
    public static final int TOPIC = 101;
    public static final int TEMPORARY_QUEUE = 102;
    public static final int TEMPORARY_TOPIC = 103;
    public static final int MESSAGE_ID = 110;
    public static final int LOCAL_TRANSACTION_ID = 111;
    public static final int XA_TRANSACTION_ID = 112;
    public static final int CONNECTION_ID = 120;
    public static final int SESSION_ID = 121;
    public static final int CONSUMER_ID = 122;
    public static final int PRODUCER_ID = 123;
    public static final int BROKER_ID = 124;

    private OpenWireType() {}

    public static boolean isMessage(int type) {
        return type >= MESSAGE && type <= BLOB_MESSAGE;
    }
}
