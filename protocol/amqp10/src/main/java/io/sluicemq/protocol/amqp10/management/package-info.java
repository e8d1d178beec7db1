/** The operations on queues, exchanges and bindings that RabbitMQ's AMQP 1.0 clients send to {@code /management}. */
@NullMarked
package io.sluicemq.protocol.amqp10.management;

import org.jspecify.annotations.NullMarked;
