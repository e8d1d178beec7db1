package io.sluicemq.adminapi.message;

import org.jspecify.annotations.Nullable;

/**
 * The outcome of one request of an import of messages.
 *
 * @param upload not null if the request has ended within a message; the next request passes it as a parameter
 */
public record ImportProgress(long imported, @Nullable String upload) {}
