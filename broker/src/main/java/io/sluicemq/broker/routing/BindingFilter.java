package io.sluicemq.broker.routing;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The conditions of a Qpid binding in addition to its key. Immutable.
 *
 * @param selector the compiled {@value #SELECTOR}, or null
 * @param excluded the ID of the connection that last declared the binding with {@value #NO_LOCAL}, if any
 */
public record BindingFilter(@Nullable MessageFilter selector, long excluded) {

    public static final String SELECTOR = "x-filter-jms-selector";
    public static final String NO_LOCAL = "x-qpid-no-local";

    static final BindingFilter NONE = new BindingFilter(null, ConnectionIdentity.NO_CONNECTION);

    /** The work that all binding selectors together may cost the publisher of one message. */
    private static final long MAX_ROUTING_COST = 64 * MessageFilter.INLINE_COST;

    /** Returns the selector text, or an empty string. Qpid JMS sends an empty selector when there is none. */
    public static String selectorOf(Map<String, @Nullable Object> arguments) {
        return arguments.get(SELECTOR) instanceof CharSequence text ? text.toString().strip() : "";
    }

    public static boolean isNoLocal(Map<String, @Nullable Object> arguments) {
        return Boolean.parseBoolean(String.valueOf(arguments.get(NO_LOCAL)));
    }

    /** Returns whether a binding with these arguments filters messages. */
    public static boolean isRequested(Map<String, @Nullable Object> arguments) {
        return isNoLocal(arguments) || !selectorOf(arguments).isEmpty();
    }

    /**
     * Returns whether a message passes any of the bindings that lead to one queue. A selector that is too expensive
     * counts as a match: a subscriber must not delay the publisher, and dropping the message could lose it.
     *
     * @param filters null if the queue was reached unconditionally
     * @param queues the number of queues that the message reaches, which share the work allowed for it
     */
    public static boolean anyAccepts(@Nullable List<BindingFilter> filters, Message message, int queues) {
        if (filters == null) {
            return true;
        }
        long maxCost = Math.max(MessageFilter.INLINE_COST, MAX_ROUTING_COST / queues / filters.size());
        for (BindingFilter each : filters) {
            if (each.accepts(message, maxCost)) {
                return true;
            }
        }
        return false;
    }

    private boolean accepts(Message message, long maxCost) {
        return !message.isPublishedBy(excluded)
                && (selector == null || selector.cost(message) > maxCost || selector.matches(message));
    }

    /** Estimates the work of filtering a message, in units of {@link MessageFilter#cost}. */
    public long cost(Message message) {
        return selector == null ? 0 : Math.min(selector.cost(message), MessageFilter.INLINE_COST);
    }
}
