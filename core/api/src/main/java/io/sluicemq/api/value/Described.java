package io.sluicemq.api.value;

import org.jspecify.annotations.Nullable;

/** An AMQP 1.0 described type: a value and the descriptor of its application-defined type. */
public record Described(@Nullable Object descriptor, @Nullable Object value) {}
