package io.sluicemq.shard.control;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.CryptoFunctions;
import io.sluicemq.base.LogSanitizer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.shard.control.ControlFrame.Type;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One end of a control connection: frames, heartbeats and the mutual proof of the secret. The dialer proves first, so
 * a stranger who connects learns nothing from which to guess the secret.
 */
@LoopOwned
final class ControlConnection implements ProtocolEngine {

    /** The first bytes from the dialer. The last one is the version. */
    static final String HEADER = "SLSHARD1";

    private static final int MAX_UNAUTHENTICATED_BYTES = 1024;
    private static final int MAX_REASON_LENGTH = 1000;
    private static final int NONCE_BYTES = 32;
    private static final int CHUNK_BYTES = 32 * 1024;
    private static final long MAX_QUEUED_BYTES = 2 * ShardMesh.MAX_PENDING_BYTES;
    private static final int HEARTBEAT_SECONDS = 2;
    private static final int TIMEOUT_HEARTBEATS = 4;
    private static final SecureRandom RANDOM = new SecureRandom();

    /** Called on the connection's loop. */
    interface Handler {
        void onAuthenticated(ControlConnection connection, String peer);

        void onFrame(ControlFrame frame);

        /** @param peer the name of the other end, which may be unproven or empty */
        void onClosed(String peer, String reason);
    }

    private final TransportConnection transport;
    private final String self;
    private final String secret;
    private final boolean dialer;
    private final Handler handler;
    private final byte[] nonce = new byte[NONCE_BYTES];
    private final ArrayDeque<ControlFrame> output = new ArrayDeque<>();
    private String peer;
    /** The text of the dialer's challenge. */
    private String names = "";
    private byte @Nullable [] peerNonce;
    private boolean headerPending;
    private boolean authenticated;
    private @Nullable String closeReason;
    private @Nullable ControlFrame reading;
    private int readBytes;
    /** The written part of the first queued body; -1 until its head is written. */
    private int writtenBytes = -1;
    private long queuedBytes;
    private int silentHeartbeats;
    private Loop.Timer timer;

    /** @param dialed the shard that this end has dialed; null for an accepted connection */
    ControlConnection(
            TransportConnection transport, String self, String secret, @Nullable String dialed, Handler handler) {
        this.transport = transport;
        this.self = self;
        this.secret = secret;
        this.dialer = dialed != null;
        this.peer = dialed == null ? "" : dialed;
        this.handler = handler;
        this.headerPending = !dialer;
        this.timer = transport.loop().schedule(TimeUnit.SECONDS.toNanos(HEARTBEAT_SECONDS), this::heartbeat);
        RANDOM.nextBytes(nonce);
        if (dialer) {
            names = self + " " + peer;
            transport.out().writeCharSequence(HEADER, US_ASCII);
            send(new ControlFrame(Type.CHALLENGE, 0, names, nonce));
        }
    }

    /** Returns the secret that both ends must prove. May be called from any thread. */
    String secret() {
        return secret;
    }

    /** May be called from any thread. */
    Loop loop() {
        return transport.loop();
    }

    private void heartbeat() {
        if (++silentHeartbeats > TIMEOUT_HEARTBEATS) {
            close("no response for " + TIMEOUT_HEARTBEATS * HEARTBEAT_SECONDS + " s");
            transport.abort();
            return;
        }
        timer = loop().schedule(TimeUnit.SECONDS.toNanos(HEARTBEAT_SECONDS), this::heartbeat);
        if (authenticated && output.isEmpty()) {
            send(ControlFrame.of(Type.HEARTBEAT, ControlFrame.EMPTY));
        }
    }

    @Override
    public void input(ByteBuf in) {
        if (authenticated) {
            silentHeartbeats = 0; // until then, the timeout limits the whole handshake
        }
        if (headerPending) {
            in.skipBytes(HEADER.length()); // protocol detection has seen all of it
            headerPending = false;
        }
        while (closeReason == null && read(in) instanceof ControlFrame frame) {
            if (frame.type() == Type.CLOSE) {
                // Logs and the errors of clients repeat the reason, so a stranger must not choose it.
                end(authenticated || dialer
                        ? LogSanitizer.sanitize(frame.text(), MAX_REASON_LENGTH)
                        : "the connection was closed before authentication");
                transport.close();
            } else if (!authenticated) {
                authenticate(frame);
            } else if (frame.type() != Type.HEARTBEAT) {
                handler.onFrame(frame);
            }
        }
        if (closeReason != null) {
            in.skipBytes(in.readableBytes());
        }
    }

    private @Nullable ControlFrame read(ByteBuf in) {
        if (reading == null) {
            try {
                reading = ControlFrame.readHead(
                        in, authenticated ? ShardMesh.MAX_BODY_BYTES : MAX_UNAUTHENTICATED_BYTES);
                readBytes = 0;
            } catch (IllegalArgumentException e) {
                close(dialer && peerNonce == null
                        ? "the broker at this URL is not a shard; check that it has a shards section"
                        : "protocol error: " + e.getMessage());
            }
        }
        ControlFrame frame = reading;
        if (frame == null) {
            return null;
        }
        int length = Math.min(in.readableBytes(), frame.body().length - readBytes);
        in.readBytes(frame.body(), readBytes, length);
        readBytes += length;
        if (readBytes < frame.body().length) {
            return null;
        }
        reading = null;
        return frame;
    }

    private void authenticate(ControlFrame frame) {
        if (frame.type() == Type.CHALLENGE && peerNonce == null && frame.body().length == NONCE_BYTES) {
            peerNonce = frame.body();
            if (dialer) {
                send(ControlFrame.of(Type.PROOF, proof(true, nonce, peerNonce)));
            } else {
                names = LogSanitizer.sanitize(frame.text(), MAX_REASON_LENGTH);
                peer = names.split(" ", 2)[0];
                send(ControlFrame.of(Type.CHALLENGE, nonce));
            }
        } else if (frame.type() != Type.PROOF || peerNonce == null) {
            close("protocol error: unexpected " + frame.type());
        } else if (!MessageDigest.isEqual(frame.body(), proof(!dialer, peerNonce, nonce))) {
            close("the two shards have different values of shards.secret");
        } else if (!dialer && !names.equals(peer + " " + self)) {
            close("shard " + peer + " has a URL for shard " + names.substring(names.indexOf(' ') + 1)
                    + " that leads to shard " + self);
        } else {
            if (!dialer) {
                send(ControlFrame.of(Type.PROOF, proof(false, nonce, peerNonce)));
            }
            authenticated = true;
            transport.authenticated();
            handler.onAuthenticated(this, peer);
        }
    }

    /** Covers the role and both names, so that a proof is of no use in the other direction or for another shard. */
    private byte[] proof(boolean ofDialer, byte[] proverNonce, byte[] verifierNonce) {
        return CryptoFunctions.hmacSha256(secret.getBytes(UTF_8), proverNonce, verifierNonce,
                (HEADER + " " + ofDialer + " " + names).getBytes(UTF_8));
    }

    void send(ControlFrame frame) {
        if (closeReason != null) {
            return;
        }
        queuedBytes += frame.bytes();
        if (queuedBytes > MAX_QUEUED_BYTES) {
            close("more than " + (MAX_QUEUED_BYTES >> 20) + " MiB are waiting to be sent");
            return;
        }
        output.add(frame);
        write();
    }

    /** The transport stops reading while it holds too much output, so two ends that wrote it all would deadlock. */
    private void write() {
        while (closeReason == null && !output.isEmpty() && transport.isWritable()) {
            ControlFrame frame = output.getFirst();
            if (writtenBytes < 0) {
                frame.writeHead(transport.out());
                writtenBytes = 0;
            }
            int length = Math.min(CHUNK_BYTES, frame.body().length - writtenBytes);
            transport.out().writeBytes(frame.body(), writtenBytes, length);
            writtenBytes += length;
            if (writtenBytes == frame.body().length) {
                queuedBytes -= output.removeFirst().bytes();
                writtenBytes = -1;
            }
        }
    }

    /** Tells the peer the reason, unless a frame is partly written. */
    void close(String reason) {
        if (closeReason == null) {
            if (writtenBytes < 0) {
                new ControlFrame(Type.CLOSE, 0, reason, ControlFrame.EMPTY).writeHead(transport.out());
            }
            end(reason);
            transport.close();
        }
    }

    private void end(String reason) {
        if (closeReason == null) {
            closeReason = reason;
            timer.cancel();
            output.clear();
            handler.onClosed(peer, reason);
        }
    }

    @Override
    public void writabilityChanged() {
        write();
    }

    @Override
    public void flushed() {
        write();
    }

    @Override
    public void closed() {
        end(transport.failure() instanceof String failure ? failure : "the connection was closed");
    }

    @Override
    public void shutdown(String reason) {
        close("shard " + self + " closed the connection: " + reason);
    }
}
