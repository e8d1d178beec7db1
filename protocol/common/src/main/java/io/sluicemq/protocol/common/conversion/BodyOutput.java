package io.sluicemq.protocol.common.conversion;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.value.Binary;
import io.sluicemq.base.MixedKeyMap;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Passes what a {@link BodyDecoder} reads to a {@link BodyEncoder}, twice. Most encodings put a length before the bytes
 * that it counts, so the first pass only measures, and the second produces the body. Not thread-safe.
 */
public sealed class BodyOutput permits BodyPreview {

    private final BodyEncoder encoder;
    final boolean isMap;
    final boolean isCollection;
    final Map<@Nullable Object, @Nullable Object> entries = new MixedKeyMap<>();
    final List<@Nullable Object> elements = new ArrayList<>();

    /** The encoded length of each long value, in four bytes. */
    private ByteBuffer lengths = ByteBuffer.allocate(64);

    /** Null during the first pass. */
    private @Nullable ByteArrayOutputStream output;

    private boolean representable = true;
    private int count;
    private long length;
    private long contentStart;
    private @Nullable Object name;
    private boolean inText;

    BodyOutput(BodyEncoder encoder, Body decoded) {
        this.encoder = encoder;
        this.isMap = decoded instanceof Body.Fields;
        this.isCollection = isMap || decoded instanceof Body.Elements;
    }

    /** Sets the name of the next value of a map. */
    public void name(@Nullable Object next) {
        name = next;
    }

    /** Adds a {@link PortableMessage} value to the map or list. */
    public void value(@Nullable Object value) {
        if (isMap) {
            entries.put(name, value);
        } else {
            elements.add(value);
        }
    }

    void beginContent(boolean text) {
        inText = !isCollection || (text && !encoder.writesTextAsBytes());
        flush();
        if (isCollection && output != null) {
            writeContentHeader(lengths.getInt());
        }
        contentStart = length;
    }

    void piece(byte[] bytes) {
        write(inText ? encoder.text(bytes) : bytes);
    }

    void endContent() {
        if (isCollection && output == null) {
            if (!lengths.hasRemaining()) {
                lengths = ByteBuffer.allocate(2 * lengths.capacity()).put(lengths.flip());
            }
            lengths.putInt((int) (length - contentStart));
            writeContentHeader((int) (length - contentStart));
        }
        if (isCollection && inText) {
            write(encoder.endText());
        }
    }

    private void writeContentHeader(int bytes) {
        value(inText ? "" : new Binary(new byte[0]));
        byte[] empty = encodeValues();
        write(empty == null ? null : inText ? encoder.beginText(empty, bytes) : BodyEncoder.withLength(empty, bytes));
    }

    /** Encodes the values that have been added since the last call. */
    void flush() {
        if (!entries.isEmpty() || !elements.isEmpty()) {
            write(encodeValues());
        }
    }

    private byte @Nullable [] encodeValues() {
        byte[] body = isMap ? encoder.map(entries) : encoder.list(elements);
        count += entries.size() + elements.size();
        entries.clear();
        elements.clear();
        return body == null ? null : Arrays.copyOfRange(body, requireNonNull(encoder.prefix(0, 0)).length, body.length);
    }

    private void write(byte @Nullable [] bytes) {
        if (bytes == null) {
            representable = false;
            return;
        }
        length += bytes.length;
        if (output != null) {
            output.writeBytes(bytes);
        }
    }

    boolean isRepresentable() {
        return representable;
    }

    /** Returns the bytes that this pass has encoded. */
    long length() {
        return length;
    }

    /** Ends the first pass, and returns the start of the body, or null if the encoder cannot represent the body. */
    byte @Nullable [] prefix() {
        return encoder.prefix(count, (int) length);
    }

    /** Starts the second pass, or repeats it. */
    void restart(byte[] prefix) {
        output = new ByteArrayOutputStream();
        lengths.rewind();
        length = 0;
        write(prefix);
    }

    /** Returns the bytes that the second pass has produced since the last call. */
    ByteBuffer take() {
        ByteBuffer bytes = ByteBuffer.wrap(requireNonNull(output).toByteArray());
        output = new ByteArrayOutputStream();
        return bytes;
    }
}
