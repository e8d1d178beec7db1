/** The table that states, for each type, argument and policy key of RabbitMQ, what this broker does with it. */
@NullMarked
package io.sluicemq.broker.settings.compatibility;

import org.jspecify.annotations.NullMarked;
