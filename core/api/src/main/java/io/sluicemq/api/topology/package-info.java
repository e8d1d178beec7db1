/** Operations on queues, exchanges, bindings, topics and subscriptions. */
@NullMarked
package io.sluicemq.api.topology;

import org.jspecify.annotations.NullMarked;
