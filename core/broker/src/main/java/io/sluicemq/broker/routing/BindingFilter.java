package io.sluicemq.broker.routing;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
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
     * Returns whether a message passes any of the bindings that lead to one queue.
     *
     * @param filters null if the queue was reached unconditionally
     */
    public static boolean anyAccepts(@Nullable List<BindingFilter> filters, MessageProperties properties) {
        if (filters == null) {
            return true;
        }
        for (BindingFilter each : filters) {
            if (!properties.message().isPublishedBy(each.excluded) && properties.satisfy(each.selector)) {
                return true;
            }
        }
        return false;
    }
}
