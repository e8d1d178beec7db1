/** Topics, subscriptions and auto-created queues, built from exchanges, queues and bindings. */
@NullMarked
package io.sluicemq.broker.host.address;

import org.jspecify.annotations.NullMarked;
