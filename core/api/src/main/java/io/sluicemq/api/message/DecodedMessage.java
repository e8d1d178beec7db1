package io.sluicemq.api.message;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A message that has been decoded for an operator.
 *
 * @param type {@code text}, {@code map}, {@code stream}, {@code bytes}, {@code object} or, without a body,
 *     {@code message}
 * @param wholeBody null unless {@code portable} has only the start of the body
 */
public record DecodedMessage(PortableMessage portable, String type, @Nullable BodyCopier wholeBody) {

    public interface BodyCopier {

        /** Writes the decoded text or bytes of a stored body, or a map or list as it is stored. Blocks. */
        void copy(InputStream stored, OutputStream out) throws IOException;
    }
}
