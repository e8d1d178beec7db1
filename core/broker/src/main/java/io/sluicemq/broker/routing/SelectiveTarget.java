package io.sluicemq.broker.routing;

import io.sluicemq.api.message.MessageFilter;
import org.jspecify.annotations.Nullable;

/** A target of bindings that may have a selector, by which an exchange indexes it. */
public interface SelectiveTarget {

    /** Returns a selector that every message for this target must match, or null. The result never changes. */
    @Nullable
    MessageFilter selector();
}
