package io.sluicemq.api.message;

import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Refuses a valid selector whose evaluation could delay the other clients of an event loop. */
public final class SelectorTooComplexException extends IllegalArgumentException {

    private static final long serialVersionUID = 1;

    private final transient MessageFilter selector;

    public SelectorTooComplexException(String message, MessageFilter selector) {
        super(message);
        this.selector = selector;
    }

    /** Returns a parser that accepts such selectors, so that a stored one does not prevent recovery. */
    public static @Nullable Function<String, @Nullable MessageFilter> ignoredBy(
            @Nullable Function<String, @Nullable MessageFilter> parser) {
        if (parser == null) {
            return null;
        }
        return text -> {
            try {
                return parser.apply(text);
            } catch (SelectorTooComplexException e) {
                return e.selector;
            }
        };
    }
}
