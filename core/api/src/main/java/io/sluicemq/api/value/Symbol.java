package io.sluicemq.api.value;

/** An ASCII name from a constrained domain (an AMQP 1.0 symbol), as distinct from a string. */
public record Symbol(String name) {}
