package io.sluicemq.protocol.common.conversion;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.message.DecodedMessage;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.value.Binary;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.zip.InflaterInputStream;
import org.jspecify.annotations.Nullable;

/** Decodes the start of a body for an operator, or writes its content in parts. Blocks, so it never runs on an event loop. */
public final class BodyPreview extends BodyOutput {

    private static final int WINDOW_BYTES = 32 << 10;

    private final BodyDecoder decoder;

    /** The content that has not been passed on: of the body or, in a map or list, of the current value. */
    private final ByteArrayOutputStream content = new ByteArrayOutputStream();

    private boolean isText;

    private BodyPreview(BodyDecoder decoder, Body sample) {
        super(new BodyEncoder(sample), sample);
        this.decoder = decoder;
    }

    /** Implements {@link io.sluicemq.api.message.MessageFormat#decode}. */
    public static DecodedMessage decode(Message message, int bodyBytes, int maxBytes) {
        if (message.bodyBytes() == bodyBytes && !BodyConversion.isNeeded(message)) {
            return of(message.format().toPortable(message), null);
        }
        Exception failure = null;
        for (BodyDecoder decoder : ((BodyCodec) message.format()).decoders(message)) {
            PortableMessage sample = message.format().toPortable(message.withBody(decoder.sample));
            BodyPreview preview = new BodyPreview(decoder, sample.body());
            ByteArrayOutputStream start = new ByteArrayOutputStream();
            try {
                boolean ended = preview.read(new ByteArrayInputStream(message.body()), start, maxBytes);
                DecodedMessage.BodyCopier copier = preview.isCollection
                        ? InputStream::transferTo
                        : (stored, out) -> preview.read(stored, out, Long.MAX_VALUE);
                return of(sample.withBody(preview.body(start)),
                        ended && message.bodyBytes() == bodyBytes ? null : copier);
            } catch (IOException e) {
                failure = e; // the last decoder accepts any body
            }
        }
        throw new IllegalStateException("no decoder accepts the body", failure);
    }

    public static DecodedMessage of(PortableMessage portable, DecodedMessage.@Nullable BodyCopier wholeBody) {
        return new DecodedMessage(portable, JmsMessageType.of(portable).name().toLowerCase(Locale.ROOT), wholeBody);
    }

    /** Returns whether the body has ended. It stops early at a value that is larger than the window. */
    private boolean read(InputStream stored, OutputStream out, long maxBytes) throws IOException {
        decoder.rewind();
        stored.skipNBytes(Math.max(0, decoder.compressedFrom));
        ByteBuffer window = ByteBuffer.allocate(WINDOW_BYTES);
        try (InputStream in = decoder.compressedFrom < 0 ? stored : new InflaterInputStream(stored)) {
            for (long total = 0; total <= maxBytes && window.hasRemaining(); window.compact()) {
                int count = in.readNBytes(window.array(), window.position(), window.remaining());
                total += count;
                boolean last = window.position(window.position() + count).hasRemaining();
                boolean ended = decoder.read(window.flip(), last, this);
                if (!isCollection) {
                    content.writeTo(out);
                    content.reset();
                }
                if (ended) {
                    return true;
                }
            }
            return false;
        } catch (IllegalArgumentException e) {
            throw new IOException("the message body is malformed: " + e.getMessage(), e);
        }
    }

    private Body body(ByteArrayOutputStream start) {
        if (!isCollection) {
            return new Body.Data(start.toByteArray());
        }
        if (content.size() > 0) {
            endContent();
        }
        Body.Encoded none = new Body.Encoded(new Body.Data(new byte[0]));
        return isMap ? new Body.Fields(entries, none) : new Body.Elements(elements, none);
    }

    @Override
    void beginContent(boolean text) {
        isText = text;
    }

    @Override
    void piece(byte[] bytes) {
        content.writeBytes(bytes);
    }

    @Override
    void endContent() {
        if (isCollection) {
            value(isText ? content.toString(UTF_8) : new Binary(content.toByteArray()));
            content.reset();
        }
    }
}
