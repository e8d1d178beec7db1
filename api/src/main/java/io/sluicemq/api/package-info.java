/**
 * The protocol-neutral interface between the protocols and the broker. A protocol calls {@link Broker}, {@link Client},
 * {@link Consumer} and {@link Delivery}, and implements {@link Protocol}, {@link ProtocolSession}, {@link ConsumerSink}
 * and {@link MessageFormat}.
 */
package io.sluicemq.api;
