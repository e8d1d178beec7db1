package io.sluicemq.protocol.amqp010;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.protocol.amqp010.codec.EncodedStruct;
import io.sluicemq.protocol.amqp010.codec.SegmentAssembler;
import io.sluicemq.protocol.amqp010.codec.SegmentFrames;
import io.sluicemq.protocol.amqp010.codec.StructBuilder;
import io.sluicemq.protocol.amqp010.codec.StructType;
import io.sluicemq.protocol.amqp010.message.TransferHeader;
import io.sluicemq.testkit.FakeTransportConnection;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A frame-level client with one session, on channel 0. Each call runs the broker until it is idle. */
final class WirePeer {

    static final long UNLIMITED = 0xFFFF_FFFFL;

    record Received(long id, TransferHeader header, String body) {}

    final FakeTransportConnection wire;
    final List<Received> messages = new ArrayList<>();
    /** Everything that this peer has sent. */
    final ByteBuf sent = Unpooled.buffer();

    private final HeldStoreBroker broker;
    private final ProtocolEngine engine;
    private final SegmentFrames frames = new SegmentFrames(0, SegmentFrames.MIN_FRAME_MAX);
    private final List<EncodedStruct> methods = new ArrayList<>();
    private long nextId;
    private long nextIncomingId;

    WirePeer(HeldStoreBroker broker, ManualLoop loop) {
        this.broker = broker;
        wire = new FakeTransportConnection(loop);
        engine = loop.call(() -> broker.protocol.open(wire));
        wire.engine(engine);
        wire.receive(broker.protocol.protocolHeader());
        assertThat(wire.writtenBytes()).startsWith(broker.protocol.protocolHeader());
    }

    void open(Map<String, Object> properties) {
        send(StructType.CONNECTION_START_OK.builder().set("client-properties", properties).set("mechanism", "PLAIN"));
        send(StructType.CONNECTION_TUNE_OK.builder());
        send(StructType.CONNECTION_OPEN.builder());
    }

    void attach(String name, long firstId) {
        methods.clear();
        nextId = firstId;
        nextIncomingId = 0;
        send(StructType.SESSION_ATTACH.builder().set("name", name));
        send(StructType.SESSION_COMMAND_POINT.builder().set("command-id", firstId));
    }

    void sendBytes(byte[] bytes) {
        sent.writeBytes(bytes);
        wire.receive(bytes);
        broker.settle();
    }

    /** Returns the ID if the method is a command. */
    long send(StructBuilder method) {
        ByteBuf out = Unpooled.buffer();
        frames.write(out, method);
        sendBytes(ByteBufUtil.getBytes(out));
        return method.type().kind() == StructType.Kind.COMMAND ? nextId++ : -1;
    }

    /** Sends a command that refers to a range of transfers. */
    long send(StructType type, long first, long last) {
        return send(type.builder().setRanges("transfers", first, last));
    }

    long declare(String queue) {
        return send(StructType.QUEUE_DECLARE.builder().set("queue", queue).set("durable", true));
    }

    long bind(String queue, String exchange) {
        return send(StructType.EXCHANGE_BIND.builder().set("queue", queue).set("exchange", exchange));
    }

    long publish(String exchange, String key, boolean persistent, String body) {
        StructBuilder delivery = StructType.DELIVERY_PROPERTIES
                .builder()
                .set("routing-key", key)
                .set("delivery-mode", persistent ? 2 : 1);
        return publish(exchange, delivery, StructType.MESSAGE_PROPERTIES.builder(), body);
    }

    /** Sends a transfer with accept-mode explicit. */
    long publish(String exchange, StructBuilder delivery, StructBuilder properties, String body) {
        ByteBuf out = Unpooled.buffer();
        byte[] command = StructType.MESSAGE_TRANSFER.builder().set("destination", exchange).encode();
        frames.write(out, SegmentFrames.COMMAND, SegmentFrames.FIRST_SEGMENT, command);
        frames.write(out, SegmentFrames.HEADER, 0, TransferHeader.encode(delivery, properties));
        frames.write(out, SegmentFrames.BODY, SegmentFrames.LAST_SEGMENT, body.getBytes(UTF_8));
        sendBytes(ByteBufUtil.getBytes(out));
        return nextId++;
    }

    /** Subscribes without credit, with the queue's name as the destination. */
    void subscribe(String queue, boolean browse) {
        send(StructType.MESSAGE_SUBSCRIBE
                .builder()
                .set("queue", queue)
                .set("destination", queue)
                .set("acquire-mode", browse ? 1 : 0));
    }

    void flow(String destination, long messageCredit, long byteCredit) {
        StructBuilder flow = StructType.MESSAGE_FLOW.builder().set("destination", destination);
        send(flow.set("unit", 0).set("value", messageCredit));
        send(flow.set("unit", 1).set("value", byteCredit));
    }

    /** Subscribes with unlimited credit and returns all bodies received so far. */
    List<String> consume(String queue) {
        subscribe(queue, false);
        flow(queue, UNLIMITED, UNLIMITED);
        return bodies();
    }

    long depth(String queue) {
        send(StructType.QUEUE_QUERY.builder().set("queue", queue));
        return result(StructType.QUEUE_QUERY_RESULT).number("message-count");
    }

    EncodedStruct result(StructType type) {
        byte[] value = received(StructType.EXECUTION_RESULT).getLast().binary("value");
        return new EncodedStruct(type, value, 2, value.length);
    }

    boolean isComplete(long id) {
        for (EncodedStruct completed : received(StructType.SESSION_COMPLETED)) {
            long[] bounds = completed.ranges("commands", nextId);
            for (int i = 0; i < bounds.length; i += 2) {
                if (bounds[i] <= id && id <= bounds[i + 1]) {
                    return true;
                }
            }
        }
        return false;
    }

    long errorCode() {
        assertThat(received(StructType.SESSION_DETACH)).hasSize(1);
        return received(StructType.EXECUTION_EXCEPTION).getFirst().number("error-code");
    }

    List<String> bodies() {
        read();
        return messages.stream().map(Received::body).toList();
    }

    List<EncodedStruct> received(StructType type) {
        read();
        return methods.stream().filter(method -> method.type() == type).toList();
    }

    ConnectionDetails details() {
        return wire.loop().call(((SessionListener) engine)::details);
    }

    /** Exhausts or frees the broker's message memory. */
    void setAlarm(boolean raised) {
        long bytes = raised ? 2L << 30 : -2L << 30;
        wire.loop().run(() -> ((Amqp010Connection) engine).session().producers().addBufferedBytes(bytes));
        broker.settle();
    }

    /** Reads until the broker sends no more. Each flush reopens the byte windows of the consumers. */
    void drainSocket() {
        int before;
        do {
            before = bodies().size();
            wire.loop().run(engine::flushed);
            broker.settle();
        } while (bodies().size() > before);
    }

    void drop() {
        wire.abort();
        wire.loop().run(engine::closed);
        broker.settle();
    }

    private void read() {
        ByteBuf in = Unpooled.wrappedBuffer(wire.writtenBytes());
        SegmentAssembler segments = new SegmentAssembler(1 << 20);
        StringBuilder body = new StringBuilder();
        byte[] header = {};
        while (SegmentFrames.read(in, SegmentFrames.MIN_FRAME_MAX) instanceof SegmentFrames.Frame frame) {
            byte[] segment = segments.add(frame);
            if (frame.type() == SegmentFrames.BODY) {
                body.append(in.toString(frame.index(), frame.length(), UTF_8));
                if (frame.has(SegmentFrames.LAST_FRAME)) {
                    messages.add(new Received(nextIncomingId - 1, TransferHeader.of(header), body.toString()));
                    body.setLength(0);
                }
            } else if (segment != null && frame.type() == SegmentFrames.HEADER) {
                header = segment;
            } else if (segment != null) {
                boolean command = frame.type() == SegmentFrames.COMMAND;
                nextIncomingId += command ? 1 : 0;
                StructType.Kind kind = command ? StructType.Kind.COMMAND : StructType.Kind.CONTROL;
                methods.add(Objects.requireNonNull(EncodedStruct.ofSegment(kind, segment)));
            }
        }
    }
}
