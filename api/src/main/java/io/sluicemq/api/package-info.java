/**
 * The protocol-neutral interface between the protocols and the broker. A protocol calls {@link Broker}, {@link BrokerSession},
 * {@link ConsumerHandle} and {@link Delivery}, and implements {@link Protocol}, {@link ProtocolEngine}, {@link ConsumerTarget}
 * and {@link MessageFormat}.
 */
@NullMarked
package io.sluicemq.api;

import org.jspecify.annotations.NullMarked;
