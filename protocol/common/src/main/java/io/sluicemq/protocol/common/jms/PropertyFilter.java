package io.sluicemq.protocol.common.jms;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.PortableMessage.Property;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Compares standard properties and application headers with reference values (AMQP Filter Expressions 1.0 §4.2.4 and
 * §4.2.5). All of them must match. A text that starts with {@code &p:} or {@code &s:} matches a prefix or a suffix, and
 * {@code &&} stands for a leading ampersand.
 *
 * @param selector a further condition, or null
 */
public record PropertyFilter(Map<Property, Object> properties, Map<String, Object> headers,
        @Nullable MessageFilter selector)
        implements MessageFilter {
    private static final int MODIFIER_LENGTH = 3;

    @Override
    public boolean matches(Message message) {
        if (!(message.format() instanceof JmsMessageFormat<?> format)) {
            return false;
        }
        SelectorFields<?> fields = new SelectorFields<>(format, message);
        return properties.entrySet().stream()
                .allMatch(each -> isMatch(each.getValue(), fields.standardProperty(each.getKey())))
                && headers.entrySet().stream()
                        .allMatch(each -> isMatch(each.getValue(), fields.applicationHeader(each.getKey())))
                && (selector == null || selector.matches(message));
    }

    private static boolean isMatch(Object reference, @Nullable Object value) {
        if (reference instanceof String pattern && value instanceof String text) {
            int length = pattern.length() - MODIFIER_LENGTH;
            if (pattern.startsWith("&p:") || pattern.startsWith("&s:")) {
                return text.regionMatches(pattern.startsWith("&p:") ? 0 : text.length() - length, pattern,
                        MODIFIER_LENGTH, length);
            }
            return pattern.startsWith("&&")
                    ? pattern.length() == text.length() + 1 && pattern.endsWith(text)
                    : pattern.equals(text);
        }
        return reference instanceof Number expected && value instanceof Number number
                ? expected.longValue() == number.longValue() && expected.doubleValue() == number.doubleValue()
                : reference.equals(value);
    }

    @Override
    public long cost(Message message) {
        return (long) (properties.size() + headers.size()) * message.headerBytes()
                + (selector == null ? 0 : selector.cost(message));
    }

    @Override
    public String text() {
        return "properties " + properties + ", headers " + headers + (selector == null ? "" : ", " + selector.text());
    }
}
