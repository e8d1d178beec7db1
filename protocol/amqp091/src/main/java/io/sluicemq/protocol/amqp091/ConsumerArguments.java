package io.sluicemq.protocol.amqp091;

import io.sluicemq.protocol.amqp091.codec.FieldTable;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The basic.consume arguments interpreted here: RabbitMQ's {@code x-priority} and those sent by Qpid JMS. Other
 * arguments are passed to the broker unchanged.
 *
 * @param priority the consumer priority; 0 by default
 * @param noLocal whether {@code x-qpid-no-local}, the equivalent of the no-local bit, is set
 */
record ConsumerArguments(int priority, boolean noLocal) {

    private static final String PRIORITY = "x-priority";
    private static final String SELECTOR = "x-filter-jms-selector";
    private static final String BROWSE = "x-filter-no-consume";
    private static final String NO_LOCAL = "x-qpid-no-local";

    /** @throws InvalidArgumentException if a value is invalid or requests an unsupported feature */
    static ConsumerArguments of(Map<String, Object> arguments) {
        if (arguments.isEmpty()) {
            return new ConsumerArguments(0, false);
        }
        if (arguments.get(SELECTOR) instanceof String selector && !selector.isBlank()) {
            throw new InvalidArgumentException(
                    ReplyCode.NOT_IMPLEMENTED, SELECTOR + " '" + selector + "': selectors require AMQP 1.0");
        }
        if (isSet(arguments, BROWSE)) {
            throw new InvalidArgumentException(ReplyCode.NOT_IMPLEMENTED,
                    BROWSE + ": browsing a queue requires AMQP 1.0");
        }
        return new ConsumerArguments(priority(arguments), isSet(arguments, NO_LOCAL));
    }

    private static int priority(Map<String, Object> arguments) {
        if (!arguments.containsKey(PRIORITY)) {
            return 0;
        }
        OptionalLong priority = FieldTable.integer(arguments.get(PRIORITY));
        if (priority.isEmpty() || priority.getAsLong() != (int) priority.getAsLong()) {
            throw new InvalidArgumentException(
                    ReplyCode.PRECONDITION_FAILED,
                    "invalid arg '" + PRIORITY + "': '" + arguments.get(PRIORITY) + "' is not a 32-bit integer");
        }
        return (int) priority.getAsLong();
    }

    /** A Qpid flag is set if it is present with any value, including void, other than false or zero. */
    private static boolean isSet(Map<String, Object> arguments, String name) {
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

        private final ReplyCode code;

        InvalidArgumentException(ReplyCode code, String message) {
            super(message, null, false, false);
            this.code = code;
        }

        ReplyCode code() {
            return code;
        }
    }
}
