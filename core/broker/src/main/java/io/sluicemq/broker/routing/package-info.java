/**
 * Exchanges, bindings and message routing, independent of threads, protocols and the queue implementation. Start at
 * {@link io.sluicemq.broker.routing.RoutingTable}.
 *
 * <p>To add an exchange type, implement {@code BindingIndex} and add an {@link io.sluicemq.broker.routing.ExchangeType}
 * constant.
 */
@NullMarked
package io.sluicemq.broker.routing;

import org.jspecify.annotations.NullMarked;
