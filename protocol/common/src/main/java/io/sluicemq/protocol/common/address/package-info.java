/** Maps JMS destinations and subscriptions to the broker's queues and exchanges. */
@NullMarked
package io.sluicemq.protocol.common.address;

import org.jspecify.annotations.NullMarked;
