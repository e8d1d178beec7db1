package io.sluicemq.protocol.openwire.codec;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.session.XaId;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import java.util.List;
import java.util.Map;

/** The frames that the broker sends. Consumer and producer IDs are passed in encoded form. */
public final class OpenWireFrames {
    public static final String MAGIC = "ActiveMQ";
    public static final int VERSION = 12;

    /** The size of a message's fields from targetConsumerId to its end, if none is set. */
    public static final int EMPTY_TRAILER_BYTES = 36;

    /** The size of a message's fields from originalTransactionId to its properties, if none is set. */
    private static final int EMPTY_HEADERS_BYTES = 29;

    /** A command that has not been encoded yet. */
    public interface Frame {
        void writeFields(OpenWireWriter out);

        default void writeTo(ByteBuf out) {
            int start = out.writerIndex();
            writeFields(new OpenWireWriter(out).int32(0));
            out.setInt(start, out.writerIndex() - start - Integer.BYTES);
        }
    }

    private OpenWireFrames() {}

    /** Options that are omitted, such as tight encoding, are off for both peers. */
    public static Frame wireFormat(String productVersion, long inactivityMillis) {
        Map<String, Object> options = Map.of(
                "ProviderName", "SluiceMQ",
                "ProviderVersion", productVersion,
                "TcpNoDelayEnabled", true,
                "MaxFrameSize", Long.MAX_VALUE,
                "MaxInactivityDuration", inactivityMillis,
                "MaxInactivityDurationInitalDelay", inactivityMillis);
        return out -> out.int8(OpenWireType.WIRE_FORMAT_INFO)
                .raw(MAGIC.getBytes(ISO_8859_1))
                .int32(VERSION)
                .binary(PrimitiveCodec.encodeMap(options));
    }

    public static Frame brokerInfo(String brokerId) {
        return out -> out.command(OpenWireType.BROKER_INFO)
                .begin(OpenWireType.BROKER_ID)
                .string(brokerId)
                .zeros(2) // brokerURL, peerBrokerInfos
                .string("SluiceMQ")
                .zeros(5 + Long.BYTES + 2); // the fields for networks of brokers
    }

    public static Frame keepAlive() {
        return out -> out.command(OpenWireType.KEEP_ALIVE_INFO);
    }

    public static Frame response(int commandId) {
        return out -> out.command(OpenWireType.RESPONSE).int32(commandId);
    }

    public static Frame integerResponse(int commandId, int result) {
        return out -> out.command(OpenWireType.INTEGER_RESPONSE).int32(commandId).int32(result);
    }

    /** Lists as many branches as the array's signed 16-bit length allows. */
    public static Frame branchesResponse(int commandId, List<XaId> branches) {
        int count = Math.min(branches.size(), Short.MAX_VALUE);
        return out -> {
            out.command(OpenWireType.DATA_ARRAY_RESPONSE).int32(commandId).bool(true).uint16(count);
            for (XaId key : branches.subList(0, count)) {
                out.begin(OpenWireType.XA_TRANSACTION_ID).int32(key.format());
                out.binary(key.globalId()).binary(key.branchQualifier());
            }
        };
    }

    public static Frame exceptionResponse(int commandId, String className, String text) {
        return out -> out.command(OpenWireType.EXCEPTION_RESPONSE).int32(commandId).bool(true).string(className)
                .string(text);
    }

    public static Frame connectionError(String className, String text) {
        return out -> out.command(OpenWireType.CONNECTION_ERROR).bool(true).string(className).string(text).bool(false);
    }

    public static Frame producerAck(byte[] producerId, int bytes) {
        return out -> out.command(OpenWireType.PRODUCER_ACK).raw(producerId).int32(bytes);
    }

    public static Frame closeConsumer(byte[] consumerId) {
        return out -> out.command(OpenWireType.CONSUMER_CONTROL)
                .destination(null)
                .bool(true)
                .raw(consumerId)
                .zeros(Integer.BYTES + 3); // prefetch, flush, start, stop
    }

    /** Ends a browse, or a pull that found no message. */
    public static Frame emptyDispatch(byte[] consumerId) {
        return out -> out.command(OpenWireType.MESSAGE_DISPATCH).raw(consumerId).destination(null).bool(false).int32(0);
    }

    /** Dispatches a message that contains a DestinationInfo. {@code source} and {@code sequence} form its ID. */
    public static Frame advisory(
            byte[] consumerId, JmsDestination topic, long source, long sequence, JmsDestination subject,
            boolean added, boolean legacy) {
        SessionMemberId producer = new SessionMemberId(0, source);
        return out -> {
            out.command(OpenWireType.MESSAGE_DISPATCH).raw(consumerId).destination(topic);
            out.bool(true).command(OpenWireType.MESSAGE).producerId("ID:advisory", producer);
            out.destination(topic).zeros(2); // transactionId, originalDestination
            out.begin(OpenWireType.MESSAGE_ID).zeros(legacy ? 0 : 1).producerId("ID:advisory", producer);
            out.int64(sequence).int64(0).zeros(EMPTY_HEADERS_BYTES);
            AdvisoryCommands.destinationInfo(out, subject, added);
            out.zeros(EMPTY_TRAILER_BYTES - (legacy ? 1 : 0)).int32(0);
        };
    }
}
