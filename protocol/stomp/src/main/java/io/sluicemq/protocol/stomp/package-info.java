/** STOMP 1.0 to 1.2, in the dialects of ActiveMQ, Artemis and RabbitMQ. */
@NullMarked
package io.sluicemq.protocol.stomp;

import org.jspecify.annotations.NullMarked;
