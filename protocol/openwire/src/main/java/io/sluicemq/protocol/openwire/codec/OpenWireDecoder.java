package io.sluicemq.protocol.openwire.codec;

import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AckType;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AcknowledgeMessages;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddConsumer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddProducer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddSession;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.ChangeDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.CommandEnvelope;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.ControlTransaction;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.MessageRef;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.NegotiateWireFormat;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.OpenConnection;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.PullMessage;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.RemoveResource;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.RemoveSubscription;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SetPrefetch;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.TransactionStep;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.UndecodedCommand;
import java.util.List;
import java.util.Map;

/** Decodes the commands other than messages. */
public final class OpenWireDecoder {
    private static final List<AckType> ACK_TYPES = List.of(AckType.values());
    private static final List<TransactionStep> STEPS =
            List.of(TransactionStep.values());

    private static final int MAX_CAUSE_CHARACTERS = 1024;

    private OpenWireDecoder() {}

    /**
     * Decodes a frame without its length prefix.
     *
     * @param fingerprints whether acknowledgements need {@link MessageRef#fingerprint}
     * @param legacy whether the frame has version 9
     * @throws OpenWireFormatException if the frame is malformed
     */
    public static CommandEnvelope decode(byte[] frame, boolean fingerprints, boolean legacy) {
        OpenWireReader in = new OpenWireReader(frame, 0);
        int type = in.int8();
        return type == OpenWireType.WIRE_FORMAT_INFO
                ? new CommandEnvelope(0, false, frame.length, negotiate(in))
                : new CommandEnvelope(in.int32(), in.bool(), frame.length, command(type, in, fingerprints, legacy));
    }

    private static OpenWireCommand negotiate(OpenWireReader in) {
        in.skip(OpenWireFrames.MAGIC.length());
        return new NegotiateWireFormat(
                in.int32(),
                in.bool() ? new PrimitiveCodec(new OpenWireReader(in.bytes(in.int32()), 0)).readMap() : Map.of());
    }

    private static OpenWireCommand command(int type, OpenWireReader in, boolean fingerprints, boolean legacy) {
        return switch (type) {
            case OpenWireType.MESSAGE_ACK -> {
                in.skipDestination();
                yield new AcknowledgeMessages(
                        in.transaction(),
                        in.id(OpenWireType.CONSUMER_ID),
                        constant(ACK_TYPES, in.int8()),
                        in.messageRef(fingerprints, legacy),
                        in.messageRef(fingerprints, legacy),
                        in.int32(),
                        in.hasRemaining() && in.bool() ? cause(in) : null);
            }
            case OpenWireType.CONNECTION_INFO -> connect(in);
            case OpenWireType.SESSION_INFO -> new AddSession(in.id(OpenWireType.SESSION_ID).session());
            case OpenWireType.CONSUMER_INFO -> addConsumer(in, legacy);
            case OpenWireType.PRODUCER_INFO -> addProducer(in);
            case OpenWireType.TRANSACTION_INFO -> {
                in.skipConnectionId();
                yield new ControlTransaction(in.transaction(), constant(STEPS, in.int8()));
            }
            case OpenWireType.DESTINATION_INFO -> {
                in.skipConnectionId();
                yield new ChangeDestination(in.requiredDestination(), in.int8() == 0);
            }
            case OpenWireType.REMOVE_SUBSCRIPTION_INFO -> {
                in.skipConnectionId();
                yield new RemoveSubscription(in.text());
            }
            case OpenWireType.REMOVE_INFO -> {
                int kind = in.begin(OpenWireType.CONNECTION_ID, OpenWireType.PRODUCER_ID);
                yield new RemoveResource(kind, in.idFields(kind), in.int64());
            }
            case OpenWireType.MESSAGE_PULL -> {
                SessionMemberId id = in.id(OpenWireType.CONSUMER_ID);
                in.skipDestination();
                yield new PullMessage(id, in.int64());
            }
            case OpenWireType.CONSUMER_CONTROL -> {
                in.skipDestination();
                in.skip(1); // close
                yield new SetPrefetch(in.id(OpenWireType.CONSUMER_ID), in.int32());
            }
            default -> new UndecodedCommand(type);
        };
    }

    /** Reads an exception as text. */
    private static String cause(OpenWireReader in) {
        String text = in.text() + ": " + in.text();
        return text.substring(0, Math.min(text.length(), MAX_CAUSE_CHARACTERS));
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
        return new OpenConnection(id, clientId, password, user, in.bool(), in.bool());
    }

    private static OpenWireCommand addProducer(OpenWireReader in) {
        SessionMemberId id = in.id(OpenWireType.PRODUCER_ID);
        JmsDestination destination = in.destination();
        in.skipBrokerPath();
        in.skip(1); // dispatchAsync
        return new AddProducer(id, destination, in.int32());
    }

    private static OpenWireCommand addConsumer(OpenWireReader in, boolean legacy) {
        SessionMemberId id = in.id(OpenWireType.CONSUMER_ID);
        boolean browser = in.bool();
        JmsDestination destination = in.requiredDestination();
        int prefetch = in.int32();
        int maxPending = in.int32();
        in.skip(1); // dispatchAsync
        String selector = in.text();
        if (!legacy) {
            in.skipString(); // clientId
        }
        String subscription = in.string();
        boolean noLocal = in.bool();
        boolean exclusive = in.bool();
        in.skip(1); // retroactive: topics retain nothing to replay
        int priority = in.int8();
        in.skipBrokerPath();
        boolean hasPredicate = in.bool();
        boolean network = hasPredicate || in.bool();
        return new AddConsumer(
                id, browser, destination, prefetch, maxPending, selector, subscription, noLocal, exclusive, priority,
                network);
    }
}
