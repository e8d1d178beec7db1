package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.PortableMessage.Body;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the parts of a body in a consumer's protocol; this base class leaves bytes unchanged. Every part is encoded
 * twice, first to measure it. A result of null means that this encoder cannot represent the body.
 */
public class BodyEncoder {

    /** The body with which a format converts the header as it must for opaque bytes. */
    public static final Body OPAQUE = QpidBodyConverter.NOT_ENCODED;

    final Body sample;

    /** @param sample a small body with which the format converts the header as it must for this encoder's body */
    public BodyEncoder(Body sample) {
        this.sample = sample;
    }

    /** Returns the start of a body that continues with {@code count} entries or elements in {@code length} bytes. */
    protected byte @Nullable [] prefix(int count, int length) {
        return new byte[0];
    }

    /** Returns the whole body of a map message, including its {@link #prefix}. */
    protected byte @Nullable [] map(Map<?, ?> map) {
        return null;
    }

    /** Returns the whole body of a stream message, including its {@link #prefix}. */
    protected byte @Nullable [] list(List<?> list) {
        return null;
    }

    /** Encodes a piece of a long string, or of a body that is not a map or list. The piece has complete characters. */
    protected byte @Nullable [] text(byte[] utf8) {
        return utf8;
    }

    /**
     * Returns the start of a long string in a map or list, whose pieces have {@code length} bytes.
     *
     * @param empty the encoding of the name, if there is one, and of an empty string; may be modified
     */
    protected byte @Nullable [] beginText(byte[] empty, int length) {
        return withLength(empty, length);
    }

    /** Returns the bytes that follow a long string in a map or list. */
    protected byte[] endText() {
        return new byte[0];
    }

    /** Returns whether long strings in a map or list become byte arrays. */
    protected boolean writesTextAsBytes() {
        return false;
    }

    /** Sets the last four bytes of an array. */
    protected static byte[] withLength(byte[] bytes, int length) {
        return ByteBuffer.wrap(bytes).putInt(bytes.length - Integer.BYTES, length).array();
    }
}
