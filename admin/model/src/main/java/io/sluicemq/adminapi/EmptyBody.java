package io.sluicemq.adminapi;

/** The body of a request that has no fields, or of a response that reports only success. */
public record EmptyBody() {}
