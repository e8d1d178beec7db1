/** The load generator behind {@code sluicemq bench}. Works with any AMQP 0-9-1 or 1.0 broker. */
@NullMarked
package io.sluicemq.bench;

import org.jspecify.annotations.NullMarked;
