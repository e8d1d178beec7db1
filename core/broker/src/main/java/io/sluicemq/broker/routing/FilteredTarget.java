package io.sluicemq.broker.routing;

import io.sluicemq.api.message.MessageFilter;
import org.jspecify.annotations.Nullable;

/** A queue that is reached through a binding with a {@link BindingFilter}. */
record FilteredTarget<Q>(Q queue, Binding binding) implements SelectiveTarget {

    @Override
    public @Nullable MessageFilter selector() {
        MessageFilter own = binding.arguments().filter().selector();
        return own == null && queue instanceof SelectiveTarget target ? target.selector() : own;
    }
}
