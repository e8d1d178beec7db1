package io.sluicemq.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.testkit.TestDeadline;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** An engine that, like a blocked STOMP connection, reads nothing until it learns that its peer has left. */
final class BlockedReader implements ProtocolEngine {

    /** The number of bytes that were read before the connection closed. */
    final CompletableFuture<Long> total = new CompletableFuture<>();

    private final TransportConnection wire;
    private final boolean drains;
    private boolean peerClosed;
    private long bytes;

    BlockedReader(TransportConnection wire, boolean drains) {
        this.wire = wire;
        this.drains = drains;
    }

    /** Writes until the relay stops reading from the client, and then resets the client's connection. */
    static void fillAndReset(Socket client, TransportConnection relay) throws Exception {
        try (ExecutorService writer = Executors.newSingleThreadExecutor(); client) {
            client.setSoLinger(true, 0);
            Future<?> written = writer.submit(() -> {
                for (int i = 0; i < 2048; i++) {
                    client.getOutputStream().write(new byte[1 << 16]);
                }
                return null;
            });
            await().atMost(TestDeadline.DURATION).until(() -> CompletableFuture.supplyAsync(
                    () -> !relay.isReading() && relay.receivedBytes() > 1 << 18, relay.loop()::execute).get());
            assertThat(written).isNotDone();
        }
    }

    @Override
    public void input(ByteBuf in) {
        if (peerClosed) {
            bytes += in.readableBytes();
            in.skipBytes(in.readableBytes());
            wire.out().writeByte(0);
        } else {
            wire.pauseReading();
        }
    }

    @Override
    public boolean peerClosed() {
        assertThat(peerClosed).as("an earlier call").isFalse();
        peerClosed = true;
        if (drains) {
            wire.loop().execute(wire::resumeReading);
        }
        return drains;
    }

    @Override
    public void inputEnded() {
        wire.close();
    }

    @Override
    public void closed() {
        total.complete(bytes);
    }

    @Override
    public void writabilityChanged() {}

    @Override
    public void flushed() {}

    @Override
    public void shutdown(String reason) {
        wire.close();
    }
}
