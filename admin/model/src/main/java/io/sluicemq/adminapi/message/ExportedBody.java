package io.sluicemq.adminapi.message;

/** A line of an export with the next piece of a body, in Base64. */
public record ExportedBody(String body) {}
