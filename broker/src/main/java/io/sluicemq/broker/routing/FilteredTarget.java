package io.sluicemq.broker.routing;

/** A queue that is reached through a binding with a {@link BindingFilter}. */
record FilteredTarget<Q>(Q queue, Binding binding) {}
