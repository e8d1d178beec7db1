package io.sluicemq.api.topology;

/**
 * A fully qualified queue name, as in Artemis. {@code orders::orders} is the queue {@code orders};
 * {@code news::archive} is the queue {@code archive}, which subscribes to the topic or exchange {@code news}.
 */
public record QualifiedQueueName(String address, String queue, boolean multicast) {}
