/**
 * Tests with real clients over sockets, against an embedded SluiceMQ or, with {@code -Dinterop.uri=amqp://…}, any
 * running broker. Expectations were verified against RabbitMQ 3.10; differences are marked
 * {@link io.sluicemq.interop.lab.DisabledOnRabbitMq}.
 */
package io.sluicemq.interop;
