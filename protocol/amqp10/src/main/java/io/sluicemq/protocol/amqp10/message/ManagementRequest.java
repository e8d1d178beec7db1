package io.sluicemq.protocol.amqp10.message;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A request in the format of HTTP over AMQP 1.0 (working draft 06, §4 and §5). Values have portable types.
 *
 * @param id the message-id, which becomes the response's correlation-id
 * @param method the subject, such as {@code PUT}
 * @param target the percent-encoded path and query
 * @param body the amqp-value, or null
 */
public record ManagementRequest(@Nullable Object id, String method, String target, @Nullable Object body) {

    /** Validates and decodes the first {@code length} bytes. */
    public static ManagementRequest decode(byte[] bytes, int length) throws MalformedMessageException {
        EncodedValueValidator validator = new EncodedValueValidator();
        validator.begin(bytes, length);
        Object properties = null;
        Object body = null;
        for (int at = 0; at < length;) {
            int section = validator.section(at);
            int value = validator.sectionValue(at);
            at = validator.end(value);
            validator.checkHeaderElements();
            if (section == MessageSectionCode.PROPERTIES) {
                properties = Amqp10ValueDecoder.decode(bytes, value);
            } else if (section == MessageSectionCode.AMQP_VALUE) {
                body = Amqp10ValueDecoder.decode(bytes, value);
            }
        }
        if (properties instanceof List<?> fields
                && fields.size() > MessageSectionCode.SUBJECT
                && fields.get(MessageSectionCode.TO) instanceof String target
                && fields.get(MessageSectionCode.SUBJECT) instanceof String method) {
            return new ManagementRequest(fields.get(MessageSectionCode.MESSAGE_ID), method, target, body);
        }
        throw new MalformedMessageException("a management request must have the properties 'to' and 'subject'");
    }

    /** Encodes the response message with an HTTP status code. {@code value} may be null. */
    public byte[] encodeResponse(int status, @Nullable Object value) {
        @Nullable Object[] properties = new Object[MessageSectionCode.CORRELATION_ID + 1];
        properties[MessageSectionCode.SUBJECT] = Integer.toString(status);
        properties[MessageSectionCode.CORRELATION_ID] = id;
        Amqp10ValueWriter out = new Amqp10ValueWriter(256);
        out.section(MessageSectionCode.PROPERTIES).value(Arrays.asList(properties));
        out.section(MessageSectionCode.APPLICATION_PROPERTIES).value(Map.of("http:response", "1.1"));
        out.section(MessageSectionCode.AMQP_VALUE).value(value);
        return Arrays.copyOf(out.bytes(), out.length());
    }
}
