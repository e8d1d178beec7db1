package io.sluicemq.broker.routing;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Supplies message headers lazily. Each headers exchange on a route calls it, so cache the decoded result. */
@FunctionalInterface
public interface MessageHeaderSupplier {

    /** For messages that have no headers. */
    MessageHeaderSupplier NONE = () -> Map.<String, @Nullable Object>of();

    /** Never returns null. A null value denotes a header that is present without a value. */
    Map<String, @Nullable Object> headers();

    /** Returns whether a {@link DelayedExchange} must hold the message instead of routing it. */
    default boolean isDelayed() {
        return false;
    }

    /** Returns the value of a {@code JMS…} selector identifier, or null if the message has none. */
    default @Nullable Object property(String identifier) {
        return null;
    }
}
