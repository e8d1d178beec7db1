package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import java.util.List;

/**
 * The part of a {@link MessageFormat} that converts bodies piece by piece. Each method lists the alternatives in the
 * order in which a {@link BodyConversion} tries them, and returns new objects.
 */
public interface BodyCodec {

    /** Returns the offset of the zlib stream in the body of a message of this format, or -1 if it is not compressed. */
    default int compressedFrom(Message message) {
        return -1;
    }

    /** Returns the ways to read the body of a message of this format. The last is {@link BodyDecoder#verbatim}. */
    List<BodyDecoder> decoders(Message message);

    /**
     * Returns the ways to write a body in this format. For a body of bytes, the last is a plain {@link BodyEncoder}.
     *
     * @param sample the message with a small body of the same kind
     */
    List<BodyEncoder> encoders(PortableMessage sample);
}
