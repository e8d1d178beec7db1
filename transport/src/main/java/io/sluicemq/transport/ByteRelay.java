package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Copies bytes between a client and the node that serves it. Each side is read only while the other is writable.
 *
 * <p>A client's input outlives its socket (decision 0171), so the relay forwards all of it and lets the server close.
 * A server that has stopped reading would never reach the end of that input, and would keep delivering. It therefore
 * gets a notice on another connection.
 */
@LoopOwned
public final class ByteRelay {

    /** Passes a server's output to the client. */
    @FunctionalInterface
    public interface Copier {

        /** Consumes about {@code maxBytes}, or returns false if it needs more input. */
        boolean copy(ByteBuf in, int maxBytes, TransportConnection to);
    }

    /** Copies bytes without interpreting them. */
    public static final Copier STREAM = (in, maxBytes, to) -> {
        to.out().writeBytes(in, Math.min(in.readableBytes(), maxBytes));
        return true;
    };

    private static final long NOTICE_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Longer than a server processes the input of a client that has left. */
    private static final long MAX_DRAIN_NANOS = TimeUnit.SECONDS.toNanos(65);

    /** All relays of the process share this much pending output in each direction, as they share its direct memory. */
    private static final long BUDGET_BYTES = Runtime.getRuntime().maxMemory() / 32;

    private static final int MIN_WINDOW_BYTES = 8 << 10;
    private static final int MAX_WINDOW_BYTES = 256 << 10;
    private static final AtomicInteger OPEN = new AtomicInteger();

    private final TransportConnection client;
    private final TransportConnection server;
    private final Copier toClient;
    private final Runnable sendCloseNotice;
    private final Runnable onClosed;
    private Loop.@Nullable Timer drainTimer;
    private int windowBytes;
    private boolean discarding;
    private boolean inputEnded;
    private boolean closed;

    /** @param onClosed runs once, when the relay closes its connections */
    public ByteRelay(TransportConnection client, TransportConnection server, Copier toClient, Runnable sendCloseNotice,
            Runnable onClosed) {
        this.client = client;
        this.server = server;
        this.toClient = toClient;
        this.sendCloseNotice = sendCloseNotice;
        this.onClosed = onClosed;
        OPEN.incrementAndGet();
    }

    /** Returns the engine for the client's connection. */
    public ProtocolEngine clientSide() {
        return new ClientSide();
    }

    /** Returns the engine for the connection to the server. */
    public ProtocolEngine serverSide() {
        return new ServerSide();
    }

    /** Closes both connections. */
    public void close() {
        if (!closed) {
            closed = true;
            OPEN.decrementAndGet();
            if (drainTimer != null) {
                drainTimer.cancel();
            }
            onClosed.run();
            server.close();
            client.close();
        }
    }

    /** Applies this relay's share of the budget, and returns the size of one read or write. */
    private int sliceBytes() {
        int share = Integer.highestOneBit(
                Math.clamp(BUDGET_BYTES / Math.max(1, OPEN.get()), MIN_WINDOW_BYTES, MAX_WINDOW_BYTES));
        if (share != windowBytes) {
            windowBytes = share;
            client.limitOutput(share);
            server.limitOutput(share);
        }
        return share / 4;
    }

    /** Returns whether the destination can take more. */
    private boolean copy(ByteBuf in, Copier copier, TransportConnection to) {
        int slice = sliceBytes();
        while (in.isReadable() && to.isWritable() && copier.copy(in, slice, to)) {
            // A socket that has closed passes on its whole receive buffer at once.
        }
        return to.isWritable();
    }

    private abstract class Side implements ProtocolEngine {

        @Override
        public int maxReadBytes() {
            return sliceBytes();
        }

        @Override
        public void writabilityChanged() {
            flushed();
        }

        @Override
        public void shutdown(String reason) {
            close();
        }
    }

    private final class ClientSide extends Side {

        @Override
        public void input(ByteBuf in) {
            if (!copy(in, STREAM, server)) {
                client.pauseReading();
            }
        }

        @Override
        public void flushed() {
            if (client.isWritable()) {
                server.resumeReading();
            }
        }

        @Override
        public boolean peerClosed() {
            if (drainTimer == null && !closed) {
                drainTimer = client.loop().schedule(NOTICE_DELAY_NANOS, () -> {
                    drainTimer = client.loop().schedule(MAX_DRAIN_NANOS, ByteRelay.this::close);
                    sendCloseNotice.run();
                });
                server.resumeReading();
            }
            return true;
        }

        @Override
        public void inputEnded() {
            if (!inputEnded && !closed) {
                inputEnded = true;
                server.endOutput();
            }
        }

        @Override
        public void closed() {
            discarding = true;
            peerClosed();
            inputEnded();
        }
    }

    private final class ServerSide extends Side {

        @Override
        public void input(ByteBuf in) {
            if (!discarding && copy(in, toClient, client)) {
                return;
            }
            if (drainTimer == null) {
                server.pauseReading();
            } else {
                discarding = true; // the server must not wait for a client that has left
                in.skipBytes(in.readableBytes());
            }
        }

        @Override
        public void flushed() {
            if (server.isWritable()) {
                client.resumeReading();
            }
        }

        @Override
        public void closed() {
            close();
        }
    }
}
