package io.sluicemq.api.shard;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import io.sluicemq.base.CryptoFunctions;
import io.sluicemq.base.LogSanitizer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.NodeProtocolVersions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One end of the handshake between two shards, in which both prove {@code shards.secret} and agree on a protocol version.
 * The owner of the connection supplies the timeout. The layout is the same in all protocol versions:
 *
 * <pre>
 * dialer:   header CHALLENGE           PROOF
 * acceptor:                  CHALLENGE       PROOF       or a REFUSAL in place of either
 *
 * header      = the 8 bytes of a {@link Purpose}
 * frame       = type (u8) length (u16) body
 * 1 CHALLENGE = nonce (32 bytes) versions (4 bytes); the dialer adds its name, a space and the name that it expects
 * 2 PROOF     = HMAC-SHA-256 of the header, the prover's role, the acceptor's challenge and the dialer's challenge
 * 3 REFUSAL   = the reason in UTF-8
 * </pre>
 *
 * A proof is therefore invalid on another connection, in the other direction, for another purpose or shard, and with
 * other versions. The dialer proves first, so a stranger who connects learns nothing from which to guess the secret.
 */
@LoopOwned
public final class ShardHandshake {

    /** What follows the handshake. */
    public enum Purpose {
        /** Requests and responses in both directions. */
        CONTROL("SLSHARDC"),
        /** The acceptor reports its list of shards. */
        MEMBERSHIP("SLSHARDM"),
        /** The dialer relays a client. */
        HANDOVER("SLSHARDH");

        private final String header;

        Purpose(String header) {
            this.header = header;
        }

        /** Returns the dialer's first bytes, by which a listener detects the protocol. */
        public String header() {
            return header;
        }
    }

    private static final int CHALLENGE = 1;
    private static final int PROOF = 2;
    private static final int REFUSAL = 3;
    private static final int HEADER_BYTES = 8;
    private static final int PREFIX_BYTES = 3;
    private static final int NONCE_BYTES = 32;
    private static final int NAMES_OFFSET = NONCE_BYTES + Integer.BYTES;
    private static final int MAX_BODY_BYTES = 1024;
    private static final int MAX_TEXT_CHARACTERS = 500;

    private final boolean dialer;
    private final Supplier<ByteBuf> out;
    private final Set<Purpose> purposes;
    private final String self;
    private final NodeProtocolVersions versions;
    private final Supplier<Set<String>> secrets;
    private final byte[] challenge;
    private byte @Nullable [] peerChallenge;
    private @Nullable Purpose purpose;
    private String peer;
    private String dialedName = "";
    private String secret = "";
    private int version;
    private boolean complete;
    private boolean failed;

    private ShardHandshake(Supplier<ByteBuf> out, Set<Purpose> purposes, String self, @Nullable String dialed,
            NodeProtocolVersions versions, Supplier<Set<String>> secrets) {
        this.dialer = dialed != null;
        this.out = out;
        this.purposes = purposes;
        this.self = self;
        this.peer = dialed == null ? "" : dialed;
        this.versions = versions;
        this.secrets = secrets;
        byte[] names = (dialer ? self + " " + peer : "").getBytes(UTF_8);
        this.challenge = ByteBuffer.allocate(NAMES_OFFSET + names.length)
                .put(CryptoFunctions.randomBytes(NONCE_BYTES)).putInt(versions.encode()).put(names).array();
    }

    /**
     * Starts the handshake of a connection that this shard has opened, and writes its first bytes.
     *
     * @param out returns the connection's output buffer
     * @param secret is read when the proof is written, because a reload may change it
     */
    public static ShardHandshake dial(Supplier<ByteBuf> out, Purpose purpose, String self, String peer,
            NodeProtocolVersions versions, Supplier<String> secret) {
        var handshake = new ShardHandshake(out, Set.of(purpose), self, peer, versions, () -> Set.of(secret.get()));
        handshake.purpose = purpose;
        out.get().writeCharSequence(purpose.header, US_ASCII);
        handshake.write(CHALLENGE, handshake.challenge);
        return handshake;
    }

    /**
     * Starts the handshake of a connection that a listener has accepted.
     *
     * @param out returns the connection's output buffer
     * @param purposes the purposes that the caller serves
     * @param secrets is read when the proof arrives; the dialer must prove one of them
     */
    public static ShardHandshake accept(Supplier<ByteBuf> out, Set<Purpose> purposes, String self,
            NodeProtocolVersions versions, Supplier<Set<String>> secrets) {
        return new ShardHandshake(out, purposes, self, null, versions, secrets);
    }

    /**
     * Consumes the complete frames of the handshake, and leaves any later input unread.
     *
     * @return whether the handshake is complete
     * @throws IOException if either end refuses the other. The message is safe to log. The caller must close the
     *     connection.
     */
    public boolean read(ByteBuf in) throws IOException {
        try {
            while (!complete && !failed && readHeader(in) && hasFrame(in)) {
                int type = in.readUnsignedByte();
                byte[] body = new byte[in.readUnsignedShort()];
                in.readBytes(body);
                switch (type) {
                    case CHALLENGE -> onChallenge(body);
                    case PROOF -> onProof(body);
                    default -> throw new IOException(text(body, 0));
                }
            }
            return complete;
        } catch (IOException e) {
            refuse(String.valueOf(e.getMessage()));
            throw e;
        }
    }

    /**
     * Ends an incomplete handshake. Only an acceptor sends the reason: logs and the errors of clients repeat it, so a
     * stranger who connects must not choose it.
     */
    public void refuse(String reason) {
        if (!dialer && !complete && !failed) {
            write(REFUSAL, reason.getBytes(UTF_8));
        }
        failed = true;
    }

    private boolean readHeader(ByteBuf in) throws IOException {
        if (purpose == null && in.readableBytes() >= HEADER_BYTES) {
            String header = in.readCharSequence(HEADER_BYTES, US_ASCII).toString();
            purpose = purposes.stream().filter(each -> each.header.equals(header)).findFirst()
                    .orElseThrow(() -> protocolError("unexpected header"));
        }
        return purpose != null;
    }

    private boolean hasFrame(ByteBuf in) throws IOException {
        if (in.readableBytes() < PREFIX_BYTES) {
            return false;
        }
        int type = in.getUnsignedByte(in.readerIndex());
        int length = in.getUnsignedShort(in.readerIndex() + 1);
        if (type != (hasPeerChallenge() ? PROOF : CHALLENGE) && !(dialer && type == REFUSAL)) {
            throw protocolError("unexpected frame of type " + type);
        }
        if (length > MAX_BODY_BYTES) {
            throw protocolError("a frame exceeds " + MAX_BODY_BYTES + " bytes");
        }
        return in.readableBytes() >= PREFIX_BYTES + length;
    }

    private void onChallenge(byte[] body) throws IOException {
        if (dialer ? body.length != NAMES_OFFSET : body.length <= NAMES_OFFSET) {
            throw protocolError("a challenge has " + body.length + " bytes");
        }
        peerChallenge = body;
        if (dialer) {
            secret = secrets.get().iterator().next();
            write(PROOF, proof(secret, true));
        } else {
            String[] names = text(body, NAMES_OFFSET).split(" ", 2);
            peer = names[0];
            dialedName = names.length == 2 ? names[1] : "";
            write(CHALLENGE, challenge);
        }
    }

    /** The names and versions are checked after the proof, so that an error never repeats a stranger's claims. */
    private void onProof(byte[] proof) throws IOException {
        secret = (dialer ? Set.of(secret) : secrets.get()).stream()
                .filter(each -> MessageDigest.isEqual(proof, proof(each, !dialer))).findFirst()
                .orElseThrow(() -> new IOException("the two shards have different values of shards.secret"));
        if (!dialer && !dialedName.equals(self)) {
            throw new IOException(
                    "shard " + peer + " has a URL for shard " + dialedName + " that leads to shard " + self);
        }
        version = versions.negotiate("shard " + self, "shard " + peer,
                NodeProtocolVersions.decode(ByteBuffer.wrap(requireNonNull(peerChallenge)).getInt(NONCE_BYTES)));
        if (!dialer) {
            write(PROOF, proof(secret, false));
        }
        complete = true;
    }

    /** Only the last part varies in length, so no two handshakes have the same concatenation. */
    private byte[] proof(String key, boolean ofDialer) {
        byte[] other = requireNonNull(peerChallenge);
        return CryptoFunctions.hmacSha256(key.getBytes(UTF_8), requireNonNull(purpose).header.getBytes(US_ASCII),
                new byte[] {(byte) (ofDialer ? 1 : 0)}, dialer ? other : challenge, dialer ? challenge : other);
    }

    private void write(int type, byte[] body) {
        int length = Math.min(body.length, MAX_BODY_BYTES); // only a reason can be longer
        out.get().writeByte(type).writeShort(length).writeBytes(body, 0, length);
    }

    private static String text(byte[] body, int offset) {
        return LogSanitizer.sanitize(new String(body, offset, body.length - offset, UTF_8), MAX_TEXT_CHARACTERS);
    }

    private IOException protocolError(String detail) {
        return new IOException(dialer && !hasPeerChallenge()
                ? "the broker at this URL is not a shard; check that it has a shards section"
                : "protocol error: " + detail);
    }

    /** Whether the other end has sent its first frame. */
    public boolean hasPeerChallenge() {
        return peerChallenge != null;
    }

    /** Whether the other end has proved the secret, and has a protocol version in common with this one. */
    public boolean isComplete() {
        return complete;
    }

    /** Returns null until an acceptor has read the header. */
    public @Nullable Purpose purpose() {
        return purpose;
    }

    /** Returns the name of the other shard, which is empty or unproven until the handshake is complete. */
    public String peer() {
        return peer;
    }

    /** Returns the secret that both ends of a complete handshake have proved. */
    public String secret() {
        return secret;
    }

    /** Returns the newest protocol version that both ends of a complete handshake support. */
    public int version() {
        return version;
    }
}
