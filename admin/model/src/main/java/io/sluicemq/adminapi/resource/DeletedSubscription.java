package io.sluicemq.adminapi.resource;

/** The queue of a deleted subscription, and the number of messages that it had. */
public record DeletedSubscription(String queue, long messages) {}
