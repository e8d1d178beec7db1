package io.sluicemq.hostile.fuzz;

import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.value.Binary;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.OpenWireProvider;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import io.sluicemq.protocol.openwire.codec.OpenWireFormatException;
import io.sluicemq.protocol.openwire.codec.OpenWireFrames;
import io.sluicemq.protocol.openwire.codec.OpenWireHeader;
import io.sluicemq.protocol.openwire.codec.OpenWireType;
import io.sluicemq.protocol.openwire.codec.OpenWireWriter;
import io.sluicemq.protocol.openwire.codec.PrimitiveCodec;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A failover client, whose acknowledgements need not know the broker's delivery IDs. */
final class FuzzedOpenWire implements FuzzedProtocol {
    private static final SessionMemberId ID = new SessionMemberId(1, 1);
    private static final JmsDestination FANOUT = new JmsDestination("amq.fanout", true, false);
    private static final JmsDestination QUEUES = new JmsDestination("q.a,q.b", false, false);
    private static final JmsDestination TEMPORARY = new JmsDestination("c:1", false, true);
    private static final byte[] TEXT = {0, 0, 0, 1, 'x'};
    private static final byte[] NO_TRANSACTION = {0};

    @Override
    public String name() {
        return "openwire";
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return new OpenWireProvider().create(context);
    }

    private static byte[] frames(OpenWireFrames.Frame... frames) {
        OpenWireWriter out = new OpenWireWriter();
        Stream.of(frames).forEach(frame -> frame.writeTo(out.out()));
        return out.toBytes();
    }

    @Override
    public byte[] login() {
        return frames(
                OpenWireFrames.wireFormat("1", 30_000),
                out -> out.command(OpenWireType.CONNECTION_INFO).begin(OpenWireType.CONNECTION_ID).string("c")
                        .string(null).string("guest").string("guest").zeros(4).bool(true).bool(true),
                out -> out.command(OpenWireType.PRODUCER_INFO).producerId("c", ID).zeros(3).int32(4096));
    }

    @Override
    public byte[] subscribe() {
        return frames(consumer(FANOUT, false, 10));
    }

    private static OpenWireFrames.Frame consumer(JmsDestination destination, boolean browser, int prefetch) {
        return out -> out.command(OpenWireType.CONSUMER_INFO).consumerId("c", ID).bool(browser)
                .destination(destination).int32(prefetch).zeros(5).string(SELECTOR).zeros(9);
    }

    @Override
    public byte[] publish(byte[] content) {
        List<byte[]> parts = FuzzedProtocol.split(content);
        return frames(message(parts.getFirst(), parts.getLast()));
    }

    private static OpenWireFrames.Frame message(byte[] header, byte[] body) {
        try {
            int at = new OpenWireHeader(header).contentAt();
            // A mutated type would turn the message into another command.
            int type = OpenWireType.isMessage(header[0]) ? header[0] : OpenWireType.MESSAGE;
            return out -> out.int8(type).raw(header, 1, at).int32(body.length).raw(body).raw(header, at, header.length);
        } catch (OpenWireFormatException e) {
            return out -> out.int8(OpenWireType.MESSAGE).raw(header);
        }
    }

    private static OpenWireWriter messageId(OpenWireWriter out) {
        return out.begin(OpenWireType.MESSAGE_ID).string(null).producerId("c", ID).int64(1).int64(0);
    }

    private static byte[] header(int type, JmsDestination destination, byte[] transaction) {
        OpenWireWriter out = new OpenWireWriter().command(type).producerId("c", ID).destination(destination);
        messageId(out.raw(transaction).bool(false)).bool(false).string("group").int32(1).string("correlation");
        out.bool(true).int64(0).int8(4).destination(TEMPORARY).int64(1).string("type").bool(true);
        out.binary(PrimitiveCodec.encodeMap(Map.of("n", 1)));
        return out.zeros(1 + OpenWireFrames.EMPTY_TRAILER_BYTES).toBytes();
    }

    @Override
    public List<byte[]> messages() {
        List<Object> values = List.of(1, 2.5, "é", true, new Binary(TEXT));
        return List.of(
                content(OpenWireType.TEXT_MESSAGE, TEXT),
                content(OpenWireType.MAP_MESSAGE, PrimitiveCodec.encodeMap(Map.of("list", values))),
                content(OpenWireType.STREAM_MESSAGE, PrimitiveCodec.encodeStream(values)));
    }

    private static byte[] content(int type, byte[] body) {
        return FuzzedProtocol.content(header(type, FANOUT, NO_TRANSACTION), body);
    }

    private static OpenWireFrames.Frame send(byte[] transaction) {
        return message(header(OpenWireType.TEXT_MESSAGE, QUEUES, transaction), TEXT);
    }

    private static OpenWireFrames.Frame ack(byte[] transaction) {
        return out -> messageId(out.command(OpenWireType.MESSAGE_ACK).bool(false).raw(transaction)
                .consumerId("c", ID).int8(2).bool(false)).int32(1);
    }

    private static OpenWireFrames.Frame step(byte[] transaction, int step) {
        return out -> out.command(OpenWireType.TRANSACTION_INFO).bool(false).raw(transaction).int8(step);
    }

    private static OpenWireFrames.Frame destination(int operation) {
        return out -> out.command(OpenWireType.DESTINATION_INFO).bool(false).destination(TEMPORARY).int8(operation);
    }

    @Override
    public List<byte[]> conversations() {
        byte[] local = new OpenWireWriter().begin(OpenWireType.LOCAL_TRANSACTION_ID).int64(1).bool(false).toBytes();
        byte[] xa =
                new OpenWireWriter().begin(OpenWireType.XA_TRANSACTION_ID).int32(1).binary(TEXT).bool(false).toBytes();
        OpenWireFrames.Frame remove = out -> out.command(OpenWireType.REMOVE_INFO).consumerId("c", ID).int64(-1);
        OpenWireFrames.Frame pull =
                out -> out.command(OpenWireType.MESSAGE_PULL).consumerId("c", ID).bool(false).int64(-1);
        JmsDestination advisories = new JmsDestination("ActiveMQ.Advisory.TempQueue", true, false);
        JmsDestination wildcard = new JmsDestination("q.>", false, false);
        return List.of(
                frames(consumer(wildcard, false, 0), send(NO_TRANSACTION), pull, ack(NO_TRANSACTION), pull, remove),
                frames(send(NO_TRANSACTION), consumer(QUEUES, true, 1), ack(NO_TRANSACTION)),
                frames(consumer(QUEUES, false, 5), step(local, 0), send(local), step(local, 2), step(local, 0),
                        ack(local), remove, step(local, 4)),
                frames(step(xa, 0), send(xa), step(xa, 7), step(xa, 1), step(xa, 5), step(xa, 3)),
                frames(consumer(advisories, false, 1), destination(0), destination(1), remove));
    }
}
