package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.protocol.amqp091.codec.RawArguments;
import io.sluicemq.protocol.amqp091.codec.RawFrame;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.ManualLoop;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** A client that publishes to the full address {@code q} and records the broker's notifications. */
final class BlockedTestPublisher {

    enum Kind {
        RABBITMQ_JAVA(Amqp091TestPeer.product("RabbitMQ").andThen(Amqp091TestPeer.platform("Java"))
                .andThen(Amqp091TestPeer.capabilities())),
        RABBITMQ_DOTNET(Amqp091TestPeer.product("RabbitMQ").andThen(Amqp091TestPeer.platform(".NET"))
                .andThen(Amqp091TestPeer.capabilities())),
        QPID_JMS(Amqp091TestPeer.product("qpid")),
        PIKA(Amqp091TestPeer.product("Pika Python Client Library").andThen(Amqp091TestPeer.capabilities())),
        AMQPLIB(Amqp091TestPeer.product("amqplib").andThen(Amqp091TestPeer.platform("Node.JS"))
                .andThen(Amqp091TestPeer.capabilities())),
        UNKNOWN(out -> {});

        final Consumer<RawArguments> properties;

        Kind(Consumer<RawArguments> properties) {
            this.properties = properties;
        }
    }

    static final String TEXT = "address 'q' in vhost '/' is full: max-size-bytes 1000";
    static final BlockedReason PAUSE = new BlockedReason("q", "/", "max-size-bytes 1000",
            UncooperativeProducerAction.PAUSE);
    static final BlockedReason CLOSE = new BlockedReason("q", "/", "max-size-bytes 1000",
            UncooperativeProducerAction.CLOSE_CHANNEL);
    static final int KIB = 1024;

    /** The number of 8 KiB messages that a client without channel.flow support may have parked. */
    static final int ALLOWED = 256 * KIB / (8 * KIB);

    final ManualLoop loop = ManualLoop.single();
    final StubBrokerSession broker = new StubBrokerSession(loop);
    final Amqp091TestPeer peer;

    BlockedTestPublisher(Kind kind, int heartbeatSeconds) {
        broker.full.put("q", PAUSE);
        peer = new Amqp091TestPeer(loop, broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        peer.handshake(kind.properties, 0, 0, heartbeatSeconds);
        peer.openChannel(1);
        peer.openChannel(2);
    }

    BlockedTestPublisher(Kind kind) {
        this(kind, 0);
    }

    /** Publishes {@code count} messages in a single write. */
    void publish(int channel, String key, int count, int bytes) {
        byte[] message = RawFrames.message(channel, "", key, new byte[bytes], 64 * KIB);
        byte[][] messages = new byte[count][];
        Arrays.fill(messages, message);
        peer.send(messages);
    }

    /** Publishes messages of 8 KiB to the full address. */
    void publish(int channel, int count) {
        publish(channel, "q", count, 8 * KIB);
    }

    void confirm(int channel) {
        peer.send(RawFrames.confirmSelect(channel, true));
    }

    void millis(long millis) {
        loop.advance(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    void seconds(long seconds) {
        loop.advance(TimeUnit.SECONDS.toNanos(seconds));
    }

    /** Describes the frames received since the previous call, except heartbeats. */
    List<String> notifications() {
        List<String> all = new ArrayList<>();
        for (RawFrame frame : peer.frames()) {
            if (frame.type() != 8) {
                all.add(describe(frame));
            }
        }
        return all;
    }

    private static String describe(RawFrame frame) {
        ByteBuffer arguments = frame.arguments();
        String where = " on " + frame.channel();
        return switch (frame.method()) {
            case 20 << 16 | 20 -> (arguments.get() == 0 ? "stop" : "go") + where;
            case 10 << 16 | 60 -> "blocked: " + RawFrame.shortString(arguments);
            case 10 << 16 | 61 -> "unblocked";
            case 10 << 16 | 50 -> "connection closed, " + Amqp091TestPeer.closeText(frame);
            case 10 << 16 | 51 -> "connection close-ok";
            case 20 << 16 | 11 -> "opened" + where;
            case 20 << 16 | 40 -> "closed, " + frame.closeCode() + " " + Amqp091TestPeer.closeText(frame) + where;
            case 20 << 16 | 41 -> "close-ok" + where;
            case 60 << 16 | 80 -> "ack " + arguments.getLong() + (arguments.get() == 0 ? "" : "*") + where;
            case 60 << 16 | 120 -> "nack " + arguments.getLong() + (arguments.get() == 0 ? "" : "*") + where;
            default -> frame.toString();
        };
    }
}
