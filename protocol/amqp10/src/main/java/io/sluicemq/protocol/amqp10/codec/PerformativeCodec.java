package io.sluicemq.protocol.amqp10.codec;

import io.netty.buffer.ByteBuf;
import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.buffer.ProtonBufferAllocator;
import org.apache.qpid.protonj2.buffer.impl.ProtonByteArrayBufferAllocator;
import org.apache.qpid.protonj2.codec.CodecFactory;
import org.apache.qpid.protonj2.codec.Decoder;
import org.apache.qpid.protonj2.codec.DecoderState;
import org.apache.qpid.protonj2.codec.Encoder;
import org.apache.qpid.protonj2.codec.EncoderState;
import org.apache.qpid.protonj2.types.messaging.Section;
import org.apache.qpid.protonj2.types.security.SaslPerformative;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Performative;

/** Encodes and decodes performatives with the protonj2 codec. Not thread-safe. */
public final class PerformativeCodec {

    private final Decoder decoder = CodecFactory.getDefaultDecoder();
    private final DecoderState decoderState = decoder.newDecoderState();
    private final Decoder saslDecoder = CodecFactory.getDefaultSaslDecoder();
    private final DecoderState saslDecoderState = saslDecoder.newDecoderState();
    private final Encoder encoder = CodecFactory.getDefaultEncoder();
    private final EncoderState encoderState = encoder.newEncoderState();
    private final Encoder saslEncoder = CodecFactory.getDefaultSaslEncoder();
    private final EncoderState saslEncoderState = saslEncoder.newEncoderState();
    private final ProtonBuffer scratch = ProtonBufferAllocator.defaultAllocator().allocate(256);

    /** Reads a performative and leaves the buffer at the start of the payload. */
    public Performative read(ProtonBuffer body) throws Amqp10Exception {
        return read(body, decoder, decoderState, Performative.class);
    }

    public SaslPerformative readSasl(ProtonBuffer body) throws Amqp10Exception {
        return read(body, saslDecoder, saslDecoderState, SaslPerformative.class);
    }

    /** Returns the last section of a transaction control message, which is its body. */
    public Section<?> readBody(byte[] bytes, int length) throws Amqp10Exception {
        ProtonBuffer buffer = ProtonByteArrayBufferAllocator.wrapped(bytes, 0, length);
        Section<?> last = read(buffer, decoder, decoderState, Section.class);
        while (buffer.isReadable()) {
            last = read(buffer, decoder, decoderState, Section.class);
        }
        return last;
    }

    private static <T> T read(ProtonBuffer body, Decoder from, DecoderState state, Class<T> expected)
            throws Amqp10Exception {
        NestingDepthValidator.check(body);
        Object value;
        try {
            value = from.readObject(body, state);
        } catch (RuntimeException e) {
            // The codec casts fields without checking types, so malformed input can cause any runtime exception.
            throw Amqp10Exception.connection(AmqpError.DECODE_ERROR, "cannot decode frame body: " + e.getMessage());
        } finally {
            state.reset();
        }
        if (!expected.isInstance(value)) {
            throw Amqp10Exception.connection(AmqpError.DECODE_ERROR, "frame body is not a performative");
        }
        return expected.cast(value);
    }

    /**
     * Writes a frame with a performative and no payload, unless it is larger than {@code maxFrameBytes}.
     *
     * @return the size of the frame in bytes, written or not
     */
    public int write(ByteBuf out, int channel, Performative performative, int maxFrameBytes) {
        return write(out, Amqp10FrameReader.TYPE_AMQP, channel, performative, encoder, encoderState, maxFrameBytes);
    }

    public void writeSasl(ByteBuf out, SaslPerformative performative) {
        write(out, Amqp10FrameReader.TYPE_SASL, 0, performative, saslEncoder, saslEncoderState, Integer.MAX_VALUE);
    }

    private int write(
            ByteBuf out, int type, int channel, Object performative, Encoder with, EncoderState state,
            int maxFrameBytes) {
        scratch.clear();
        with.writeObject(scratch, state, performative);
        state.reset();
        int length = scratch.getReadableBytes();
        int size = Amqp10FrameReader.HEADER_BYTES + length;
        if (size > maxFrameBytes) {
            return size;
        }
        out.writeInt(size);
        out.writeByte(2);
        out.writeByte(type);
        out.writeShort(channel);
        byte[] bytes = new byte[length];
        scratch.readBytes(bytes, 0, length);
        out.writeBytes(bytes);
        return size;
    }
}
