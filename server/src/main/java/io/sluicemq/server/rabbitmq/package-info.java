/** Links to RabbitMQ. Its Java client blocks, so these classes run on threads of their own. */
@NullMarked
package io.sluicemq.server.rabbitmq;

import org.jspecify.annotations.NullMarked;
