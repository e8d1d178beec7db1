package io.sluicemq.api.message;

/** Selects the messages that a consumer receives. Immutable; called on any event loop. */
public interface MessageFilter {

    /**
     * ActiveMQ's prefix for a selector that reads text as a number or a boolean where the other operand is one. For
     * example, {@code n > 5} then matches the text {@code "7"}.
     */
    String CONVERT_TEXT = "convert_string_expressions:";

    /** The most matching work, in units of {@link #cost}, spent on routing a message or on one consumer's filter. */
    long MAX_COST = 1 << 24;

    /** Work up to this cost is comparable to handling the message, and may be done on another client's behalf. */
    long INLINE_COST = 1 << 14;

    /** Tests a message. Never throws: values that cannot be compared do not match. */
    boolean matches(Message message);

    /** Returns in constant time an upper bound of the work of {@link #matches}, in bytes examined. */
    default long cost(Message message) {
        return message.header().length;
    }

    /** Returns the source text, used to display and compare filters. */
    String text();
}
