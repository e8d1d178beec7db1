package io.sluicemq.protocol.artemis;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.BodyReader;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.value.Binary;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.message.CoreHeader;
import io.sluicemq.protocol.artemis.message.IncomingCoreMessage;
import io.sluicemq.protocol.common.producer.EmbeddedMessageDecoder;
import io.sluicemq.protocol.common.producer.StoredBody;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Extracts the AMQP 1.0 message that an Artemis Core bridge has wrapped in a Core message. A send packet states its type
 * only after its body, so a body in chunks is copied once more, one piece per iteration of the loop.
 *
 * <pre>
 * type 7, body:     "EMB" version (2, 3, 5) id format address length MESSAGE [length properties] [expiration]
 * type 8, body:     MESSAGE
 * type 8, property: version (4) id durable format address length properties ...
 * </pre>
 */
@LoopOwned
final class EmbeddedMessageReader implements BodyReader.Listener, BodyWriter.Listener {

    private static final byte EMBEDDED = 7;
    private static final byte LARGE_EMBEDDED = 8;
    private static final byte[] SIGNATURE = {'E', 'M', 'B'};
    private static final String LARGE_ENVELOPE = "_AMQP_EMBED_LARGE";
    private static final Set<Byte> VERSIONS = Set.of((byte) 2, (byte) 3, (byte) 5);
    private static final byte LARGE_VERSION = 4;

    /** More than the fields before the message, with the longest address. */
    private static final int PREFIX_BYTES = 2048;
    private static final int PIECE_BYTES = 64 << 10;
    private static final int MAX_SUFFIX_BYTES = 64 << 10;

    private final CoreSession session;
    private final IncomingCoreMessage outer;
    private final StoredBody source;
    private final EmbeddedMessageDecoder decoder;
    private final Consumer<@Nullable CoreError> done;
    /** The bytes before the message until they are parsed, and then those after it. */
    private final ByteArrayOutputStream envelope = new ByteArrayOutputStream();
    private final ByteArrayOutputStream heapBody = new ByteArrayOutputStream();

    private @Nullable BodyReader reader;
    private @Nullable BodyWriter writer;
    private StoredBody result = StoredBody.NONE;
    /** The bytes of the message that have not been read; negative until its start is known. */
    private int missingBytes = -1;
    private int chargedBytes;
    private boolean ended;
    private @Nullable DuplicateId duplicateId;
    private long expiresAtMillis;

    /** @param done receives the error or null, once, and must release the {@link #body} */
    EmbeddedMessageReader(CoreSession session, IncomingCoreMessage outer, StoredBody source,
            EmbeddedMessageDecoder decoder,
            Consumer<@Nullable CoreError> done) {
        this.session = session;
        this.outer = outer;
        this.source = source;
        this.decoder = decoder;
        this.done = done;
    }

    /** As in Artemis, an application may use the same types for its own messages. */
    static boolean isEmbedded(IncomingCoreMessage message, StoredBody stored) {
        return switch (message.header().type()) {
            case EMBEDDED -> Arrays.equals(SIGNATURE,
                    Arrays.copyOf(stored.chunks() == null ? message.body() : stored.prefix(), SIGNATURE.length));
            case LARGE_EMBEDDED -> message.header().property(LARGE_ENVELOPE) instanceof Binary;
            default -> false;
        };
    }

    /** Holds back the session's later commands until the end, and releases the source then. */
    void start() {
        if (source.chunks() instanceof ChunkedBody chunks) {
            session.commands.beginRequest();
            reader = session.connection.session().bodies().openReader(chunks, this);
            writer = session.connection.session().bodies().openWriter(this);
            onReadable();
        } else if (attempt(() -> add(ByteBuffer.wrap(outer.body()), 0))) {
            finish();
        }
    }

    @Override
    public void onReadable() {
        BodyReader in = requireNonNull(reader);
        BodyWriter out = requireNonNull(writer);
        if (ended || !session.isOpen()) {
            end(new CoreError(CoreError.ILLEGAL_STATE, "the session is closed"));
        } else if (in.remaining() == 0 && out.length() == 0) {
            finish();
        } else if (in.remaining() == 0) {
            byte[] prefix = out.prefix();
            out.finish(Callback.of(chunks -> {
                result = new StoredBody(chunks, prefix);
                finish();
            }, this::onFailed));
        } else if (in.read(PIECE_BYTES) instanceof ByteBuffer piece && attempt(() -> add(piece, in.remaining()))) {
            session.connection.loop().execute(this::onReadable);
        }
    }

    /** Returns false if the writer has no capacity for another piece. */
    private boolean add(ByteBuffer next, int unreadBytes) {
        ByteBuffer piece = next;
        charge(piece.remaining());
        if (missingBytes < 0) {
            append(envelope, piece);
            if (envelope.size() < PREFIX_BYTES && unreadBytes > 0) {
                return true;
            }
            piece = readPrefix(envelope.toByteArray(), unreadBytes);
            envelope.reset();
        }
        int length = Math.min(missingBytes, piece.remaining());
        missingBytes -= length;
        append(envelope, piece.slice(piece.position() + length, piece.remaining() - length));
        ByteBuffer body = decoder.add(piece.slice(piece.position(), length));
        if (writer == null) {
            append(heapBody, body);
            return true;
        }
        charge(-body.remaining());
        return !body.hasRemaining() || writer.write(body);
    }

    private void charge(int bytes) {
        chargedBytes += bytes;
        session.connection.inbound().addPartialBytes(bytes);
    }

    private static void append(ByteArrayOutputStream out, ByteBuffer bytes) {
        out.write(bytes.array(), bytes.arrayOffset() + bytes.position(), bytes.remaining());
    }

    /** Returns the bytes from the start of the message. */
    private ByteBuffer readPrefix(byte[] first, int unreadBytes) {
        if (outer.header().property(LARGE_ENVELOPE) instanceof Binary fields) {
            PacketReader in = new PacketReader(fields.bytes());
            require(in.int8() == LARGE_VERSION, "unknown version");
            in.skip(2 * Long.BYTES + 1);
            in.nullableSimpleString();
            readProperties(in);
            missingBytes = first.length + unreadBytes;
            return ByteBuffer.wrap(first);
        }
        PacketReader in = new PacketReader(first);
        in.skip(SIGNATURE.length);
        require(VERSIONS.contains(in.int8()), "unknown version");
        in.skip(2 * Long.BYTES);
        in.nullableSimpleString();
        missingBytes = in.int32();
        long suffixBytes = (long) in.remaining() + unreadBytes - missingBytes;
        require(missingBytes >= 0 && suffixBytes >= 0 && suffixBytes <= MAX_SUFFIX_BYTES, "invalid length");
        return ByteBuffer.wrap(first, in.position(), in.remaining());
    }

    private void readProperties(PacketReader in) {
        if (in.remaining() > 0 && in.int32() > 0) {
            duplicateId = DuplicateId.ofHeader(in.properties().get(CoreHeader.BRIDGE_DUPLICATE_ID));
        }
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new MalformedPacketException(problem);
        }
    }

    private void finish() {
        boolean valid = attempt(() -> {
            PacketReader suffix = new PacketReader(envelope.toByteArray());
            readProperties(suffix);
            expiresAtMillis = suffix.remaining() > 0 ? suffix.int64() : 0;
            decoder.finish(heapBody.toByteArray(), result, session.connection.user());
            return true;
        });
        if (valid) {
            end(null);
        }
    }

    /** Returns the step's result, or refuses a malformed message and returns false. */
    private boolean attempt(BooleanSupplier step) {
        try {
            return step.getAsBoolean();
        } catch (MalformedPacketException | IllegalArgumentException e) {
            end(new CoreError(CoreError.ILLEGAL_STATE, "invalid embedded AMQP message: " + e.getMessage()));
            return false;
        }
    }

    @Override
    public void onWritable() {
        onReadable();
    }

    @Override
    public void onJournalFull(String reason) {
        end(new CoreError(CoreError.ADDRESS_FULL, reason));
    }

    @Override
    public void onFailed(BrokerError error) {
        end(CoreError.of(error));
    }

    private void end(@Nullable CoreError error) {
        if (ended) {
            return;
        }
        ended = true;
        charge(-chargedBytes);
        source.release();
        done.accept(error);
        if (reader != null) {
            reader.close();
            if (result.chunks() == null) {
                requireNonNull(writer).abort();
            }
            session.commands.endRequest();
        }
    }

    StoredBody body() {
        return result;
    }

    byte routingType() {
        RoutingType type = decoder.routingType();
        return type == null
                ? CoreHeader.UNSPECIFIED
                : type == RoutingType.ANYCAST ? CoreHeader.ANYCAST : CoreHeader.MULTICAST;
    }

    Message toMessage(String exchange, String routingKey, long nowMillis) {
        Message message = decoder.toMessage(exchange, routingKey, expiresAtMillis, nowMillis);
        return duplicateId == null ? message : message.duplicateId(duplicateId);
    }
}
