package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The format of a message whose chunks are already encoded for its consumer. The consumer's protocol converts the header
 * as for any message of another protocol, guided by a sample body, and then sends the chunks instead of that body.
 *
 * @param original the stored message with the {@linkplain BodyDecoder#BodyDecoder decoder's sample} as its body
 * @param sample the {@linkplain BodyEncoder#BodyEncoder encoder's sample}
 * @param problem why the body is sent as it was stored, or null
 */
public record ConvertedFormat(Message original, Body sample, @Nullable String problem) implements MessageFormat {

    /** The header in which a format may report why it could not decode a body. */
    public static final String ERROR_HEADER = "x-conversion-error";

    @Override
    public String name() {
        return original.format().name();
    }

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        return original.headers();
    }

    @Override
    public PortableMessage toPortable(Message message) {
        PortableMessage portable = original.format().toPortable(original);
        Map<String, @Nullable Object> headers = new LinkedHashMap<>(portable.headers());
        if (problem != null) {
            headers.replace(ERROR_HEADER, problem);
        }
        return new PortableMessage(
                portable.priority(), portable.properties(), portable.annotations(), headers, portable.deaths(), sample);
    }
}
