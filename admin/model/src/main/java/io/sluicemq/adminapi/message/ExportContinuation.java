package io.sluicemq.adminapi.message;

import org.jspecify.annotations.Nullable;

/** The last line of an export that has a cursor. {@code next} is null at the end of the queue. */
public record ExportContinuation(@Nullable String next) {}
