package io.sluicemq.api.value;

/** An AMQP 1.0 described type: a value and the descriptor of its application-defined type. */
public record Described(Object descriptor, Object value) {}
