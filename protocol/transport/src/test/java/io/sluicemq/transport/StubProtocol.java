package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import java.nio.charset.StandardCharsets;
import java.util.function.Function;

/** A test protocol with a four-letter header and an engine supplied by the test. */
record StubProtocol(String magic, Function<TransportConnection, ProtocolEngine> sessions) implements Protocol {

    /** Echoes each frame, which is a four-byte length followed by the payload. */
    static StubProtocol echo() {
        return new StubProtocol("ECHO", EchoSession::new);
    }

    @Override
    public String name() {
        return magic;
    }

    @Override
    public Match match(ByteBuf firstBytes) {
        byte[] expected = magic.getBytes(StandardCharsets.US_ASCII);
        int known = Math.min(expected.length, firstBytes.readableBytes());
        for (int i = 0; i < known; i++) {
            if (firstBytes.getByte(firstBytes.readerIndex() + i) != expected[i]) {
                return Match.NO;
            }
        }
        return known == expected.length ? Match.YES : Match.NEED_MORE;
    }

    @Override
    public ProtocolEngine open(TransportConnection wire) {
        return sessions.apply(wire);
    }

    @Override
    public byte[] protocolHeader() {
        return ("speak " + magic).getBytes(StandardCharsets.US_ASCII);
    }

    /** Whether {@code in} begins with a whole frame. */
    static boolean hasFrame(ByteBuf in) {
        return in.readableBytes() >= 4 && in.readableBytes() - 4 >= in.getInt(in.readerIndex());
    }

    /** Consumes the header, then complete frames. Other callbacks do nothing by default. */
    abstract static class FrameSession implements ProtocolEngine {

        protected final TransportConnection wire;
        private boolean magicSeen;

        FrameSession(TransportConnection wire) {
            this.wire = wire;
        }

        @Override
        public void input(ByteBuf in) {
            if (!magicSeen) {
                in.skipBytes(4);
                magicSeen = true;
            }
            while (mayRead() && hasFrame(in)) {
                frame(in.readRetainedSlice(4 + in.getInt(in.readerIndex())));
            }
        }

        protected boolean mayRead() {
            return true;
        }

        /** Takes ownership of {@code frame}, which includes the length prefix. */
        protected abstract void frame(ByteBuf frame);

        @Override
        public void writabilityChanged() {}

        @Override
        public void flushed() {}

        @Override
        public void closed() {}

        @Override
        public void shutdown(String reason) {
            wire.out().writeBytes(reason.getBytes(StandardCharsets.UTF_8));
            wire.close();
        }
    }

    private static final class EchoSession extends FrameSession {

        EchoSession(TransportConnection wire) {
            super(wire);
            wire.authenticated();
        }

        @Override
        protected void frame(ByteBuf frame) {
            wire.out().writeBytes(frame);
            frame.release();
        }
    }
}
