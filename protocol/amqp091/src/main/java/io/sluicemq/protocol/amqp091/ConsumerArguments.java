package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.protocol.amqp091.codec.FieldTable;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The basic.consume arguments interpreted here: RabbitMQ's {@code x-priority} and those sent by Qpid JMS. Other
 * arguments are passed to the broker unchanged.
 *
 * @param priority the consumer priority; 0 by default
 * @param noLocal whether {@code x-qpid-no-local}, the equivalent of the no-local bit, is set
 * @param selector the parsed {@code x-filter-jms-selector}, or null
 * @param browse whether {@code x-filter-no-consume} is set
 * @param autoClose whether the browser ends at the end of the queue ({@code x-filter-auto-close})
 */
record ConsumerArguments(int priority, boolean noLocal, @Nullable MessageFilter selector, boolean browse,
        boolean autoClose) {

    private static final String PRIORITY = "x-priority";
    static final String SELECTOR = "x-filter-jms-selector";
    private static final String BROWSE = "x-filter-no-consume";
    private static final String AUTO_CLOSE = "x-filter-auto-close";
    private static final String NO_LOCAL = "x-qpid-no-local";

    /** @throws InvalidArgumentException if a value is invalid or requests an unsupported feature */
    static ConsumerArguments of(Map<String, @Nullable Object> arguments,
            Function<String, @Nullable MessageFilter> selectors) {
        boolean browse = isSet(arguments, BROWSE);
        boolean autoClose = isSet(arguments, AUTO_CLOSE);
        if (autoClose && !browse) {
            throw new InvalidArgumentException(AUTO_CLOSE, "requires " + BROWSE);
        }
        MessageFilter selector = selector(arguments.get(SELECTOR), selectors);
        return new ConsumerArguments(priority(arguments), isSet(arguments, NO_LOCAL), selector, browse, autoClose);
    }

    private static @Nullable MessageFilter selector(@Nullable Object value,
            Function<String, @Nullable MessageFilter> selectors) {
        try {
            return switch (value) {
                case null -> null;
                case String text -> text.isBlank() ? null : selectors.apply(text);
                default -> throw new InvalidArgumentException(SELECTOR, "expected a string, got '" + value + "'");
            };
        } catch (IllegalArgumentException e) {
            throw new InvalidArgumentException(SELECTOR, e.getMessage());
        }
    }

    private static int priority(Map<String, @Nullable Object> arguments) {
        if (!arguments.containsKey(PRIORITY)) {
            return 0;
        }
        OptionalLong priority = FieldTable.integer(arguments.get(PRIORITY));
        if (priority.isEmpty() || priority.getAsLong() != (int) priority.getAsLong()) {
            throw new InvalidArgumentException(PRIORITY, "'" + arguments.get(PRIORITY) + "' is not a 32-bit integer");
        }
        return (int) priority.getAsLong();
    }

    /** A Qpid flag is set if it is present with any value, including void, other than false or zero. */
    private static boolean isSet(Map<String, @Nullable Object> arguments, String name) {
        if (!arguments.containsKey(name)) {
            return false;
        }
        Object value = arguments.get(name);
        OptionalLong number = FieldTable.integer(value);
        boolean off =
                Boolean.FALSE.equals(value) || "false".equals(value) || number.isPresent() && number.getAsLong() == 0;
        return !off;
    }

    /** The exception message is sent to the client. */
    static final class InvalidArgumentException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        InvalidArgumentException(String argument, @Nullable String reason) {
            super("invalid arg '" + argument + "': " + reason, null, false, false);
        }
    }
}
