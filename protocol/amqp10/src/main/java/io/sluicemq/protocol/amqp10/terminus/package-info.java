/** Maps AMQP 1.0 sources and targets to queues, exchanges, subscriptions and temporary destinations. */
@NullMarked
package io.sluicemq.protocol.amqp10.terminus;

import org.jspecify.annotations.NullMarked;
