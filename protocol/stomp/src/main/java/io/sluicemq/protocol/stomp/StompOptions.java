package io.sluicemq.protocol.stomp;

/**
 * The two points on which the dialects of STOMP conflict.
 *
 * @param bareNamesAreTopics whether a new destination without a prefix is a topic, as in Artemis, instead of a queue
 * @param nackRequeues whether a NACK without {@code requeue} requeues, as in RabbitMQ, instead of dead-lettering
 */
public record StompOptions(boolean bareNamesAreTopics, boolean nackRequeues) {}
