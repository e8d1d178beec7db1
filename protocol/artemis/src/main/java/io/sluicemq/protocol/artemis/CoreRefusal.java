package io.sluicemq.protocol.artemis;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;

/**
 * Disconnects the clients that a cluster node cannot serve. A reconnecting Core client does not notice that its
 * connection has closed until each of its requests has timed out, so those are first answered with an error.
 */
public final class CoreRefusal implements Protocol {
    /** HornetQ sends one request for each session, and then waits for the broker to close the connection. */
    static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int SIGNATURE_BYTES = CoreDialect.ARTEMIS.name().length();

    @Override
    public String name() {
        return "refusal";
    }

    @Override
    public Match match(ByteBuf firstBytes) {
        return Match.YES;
    }

    @Override
    public ProtocolEngine open(TransportConnection transport) {
        transport.loop().schedule(LINGER_NANOS, transport::close);
        return new Engine(transport);
    }

    @LoopOwned
    private static final class Engine implements ProtocolEngine {
        private final TransportConnection transport;
        private boolean recognized;

        Engine(TransportConnection transport) {
            this.transport = transport;
        }

        @Override
        public void input(ByteBuf in) {
            if (!recognized && in.readableBytes() >= SIGNATURE_BYTES) {
                String signature = in.readString(SIGNATURE_BYTES, StandardCharsets.US_ASCII);
                recognized = CoreProvider.SIGNATURES.contains(signature);
                if (!recognized) {
                    transport.close();
                }
            }
            while (recognized && in.readableBytes() >= PacketWriter.HEADER_BYTES) {
                int bytes = Integer.BYTES + in.getInt(in.readerIndex());
                if (bytes < PacketWriter.HEADER_BYTES || bytes > CoreConnection.MAX_HANDSHAKE_PACKET_BYTES) {
                    transport.close();
                    return;
                }
                if (bytes > in.readableBytes()) {
                    return;
                }
                if (in.readSlice(bytes).getLong(Integer.BYTES + 1) == CoreConnection.LOGIN_CHANNEL) {
                    new PacketWriter(transport.out()).begin(PacketType.EXCEPTION, CoreConnection.LOGIN_CHANNEL)
                            .int32(CoreError.INTERNAL_ERROR).nullableString("this node cannot reach a leader").end();
                }
            }
        }

        @Override
        public void writabilityChanged() {}

        @Override
        public void flushed() {}

        @Override
        public void closed() {}

        @Override
        public void shutdown(String reason) {
            transport.close();
        }
    }
}
