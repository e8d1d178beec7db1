package io.sluicemq.protocol.openwire.codec;

import io.sluicemq.protocol.common.address.JmsDestination;
import java.util.List;
import java.util.Map;

/** Decodes the commands other than messages. */
public final class OpenWireDecoder {
    private static final List<OpenWireCommand.AckType> ACK_TYPES = List.of(OpenWireCommand.AckType.values());
    private static final List<OpenWireCommand.TransactionStep> STEPS =
            List.of(OpenWireCommand.TransactionStep.values());

    private OpenWireDecoder() {}

    /**
     * Decodes a frame without its length prefix.
     *
     * @param fingerprints whether acknowledgements need {@link OpenWireCommand.MessageRef#fingerprint}
     * @throws OpenWireFormatException if the frame is malformed
     */
    public static OpenWireCommand.Request decode(byte[] frame, boolean fingerprints) {
        OpenWireReader in = new OpenWireReader(frame, 0);
        int type = in.int8();
        return type == OpenWireType.WIRE_FORMAT_INFO
                ? new OpenWireCommand.Request(0, false, frame.length, negotiate(in))
                : new OpenWireCommand.Request(in.int32(), in.bool(), frame.length, command(type, in, fingerprints));
    }

    private static OpenWireCommand negotiate(OpenWireReader in) {
        in.skip(OpenWireFrames.MAGIC.length());
        return new OpenWireCommand.Negotiate(
                in.int32(),
                in.bool() ? new PrimitiveCodec(new OpenWireReader(in.bytes(in.int32()), 0)).readMap() : Map.of());
    }

    private static OpenWireCommand command(int type, OpenWireReader in, boolean fingerprints) {
        return switch (type) {
            case OpenWireType.MESSAGE_ACK -> {
                in.skipDestination();
                yield new OpenWireCommand.Acknowledge(
                        in.transaction(),
                        in.id(OpenWireType.CONSUMER_ID),
                        constant(ACK_TYPES, in.int8()),
                        in.messageRef(fingerprints),
                        in.messageRef(fingerprints),
                        in.int32());
            }
            case OpenWireType.CONNECTION_INFO -> connect(in);
            case OpenWireType.SESSION_INFO -> new OpenWireCommand.AddSession(in.id(OpenWireType.SESSION_ID).session());
            case OpenWireType.CONSUMER_INFO -> addConsumer(in);
            case OpenWireType.PRODUCER_INFO -> addProducer(in);
            case OpenWireType.TRANSACTION_INFO -> {
                in.skipConnectionId();
                yield new OpenWireCommand.Transact(in.transaction(), constant(STEPS, in.int8()));
            }
            case OpenWireType.DESTINATION_INFO -> {
                in.skipConnectionId();
                yield new OpenWireCommand.ChangeDestination(in.requiredDestination(), in.int8() == 0);
            }
            case OpenWireType.REMOVE_SUBSCRIPTION_INFO -> {
                in.skipConnectionId();
                yield new OpenWireCommand.Unsubscribe(in.text());
            }
            case OpenWireType.REMOVE_INFO -> {
                int kind = in.begin(OpenWireType.CONNECTION_ID, OpenWireType.PRODUCER_ID);
                yield new OpenWireCommand.Remove(kind, in.idFields(kind), in.int64());
            }
            case OpenWireType.MESSAGE_PULL -> {
                OpenWireCommand.Id id = in.id(OpenWireType.CONSUMER_ID);
                in.skipDestination();
                yield new OpenWireCommand.Pull(id, in.int64());
            }
            case OpenWireType.CONSUMER_CONTROL -> {
                in.skipDestination();
                in.skip(1); // close
                yield new OpenWireCommand.SetPrefetch(in.id(OpenWireType.CONSUMER_ID), in.int32());
            }
            default -> new OpenWireCommand.Other(type);
        };
    }

    private static <T> T constant(List<T> constants, int code) {
        if (code < 0 || code >= constants.size()) {
            throw new OpenWireFormatException("unknown operation " + code);
        }
        return constants.get(code);
    }

    private static OpenWireCommand connect(OpenWireReader in) {
        in.require(OpenWireType.CONNECTION_ID);
        String id = in.text();
        String clientId = in.text();
        String password = in.text();
        String user = in.text();
        in.skipBrokerPath();
        in.skip(3); // brokerMasterConnector, manageable, clientMaster
        return new OpenWireCommand.Connect(id, clientId, password, user, in.bool());
    }

    private static OpenWireCommand addProducer(OpenWireReader in) {
        OpenWireCommand.Id id = in.id(OpenWireType.PRODUCER_ID);
        JmsDestination destination = in.destination();
        in.skipBrokerPath();
        in.skip(1); // dispatchAsync
        return new OpenWireCommand.AddProducer(id, destination, in.int32());
    }

    private static OpenWireCommand addConsumer(OpenWireReader in) {
        OpenWireCommand.Id id = in.id(OpenWireType.CONSUMER_ID);
        boolean browser = in.bool();
        JmsDestination destination = in.requiredDestination();
        int prefetch = in.int32();
        in.skip(Integer.BYTES + 1); // maximumPendingMessageLimit, dispatchAsync
        String selector = in.text();
        in.skipString(); // clientId
        String subscription = in.string();
        boolean noLocal = in.bool();
        boolean exclusive = in.bool();
        in.skip(1); // retroactive: topics retain nothing to replay
        return new OpenWireCommand.AddConsumer(
                id, browser, destination, prefetch, selector, subscription, noLocal, exclusive, in.int8());
    }
}
