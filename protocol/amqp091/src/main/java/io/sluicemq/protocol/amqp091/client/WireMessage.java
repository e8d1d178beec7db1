package io.sluicemq.protocol.amqp091.client;

/**
 * A message as AMQP 0-9-1 transfers it.
 *
 * @param properties the property flags and properties of a content header (§4.2.6.1)
 * @param body empty if the body is large, and is therefore transferred in pieces
 */
@SuppressWarnings("ArrayRecordComponent") // the arrays are passed on, and never compared
public record WireMessage(String exchange, String routingKey, byte[] properties, byte[] body) {}
