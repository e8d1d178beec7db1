package io.sluicemq.base;

import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes changes and denials to the {@value #LOGGER} logger, one sanitized line per event and without secrets. Each
 * instance rate-limits one kind of denial and reports the suppressed count with its next line. Thread-safe.
 */
public final class AuditLogger {

    public static final String LOGGER = "audit";

    private static final Logger LOG = LoggerFactory.getLogger(LOGGER);
    private static final int MAX_LINES = 20;
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int MAX_CHARACTERS = 500;

    private final LogRateLimiter limiter = new LogRateLimiter(INTERVAL_NANOS, MAX_LINES);
    private final LogEvent event;
    private final String kind;

    /** Creates a logger for one kind of denial, such as {@code access}. */
    public AuditLogger(LogEvent event, String kind) {
        this.event = event;
        this.kind = kind;
    }

    /** Logs a denied request. {@code nowNanos} must always come from the same clock. */
    public void logDenied(String details, long nowNanos) {
        event.log(LOG, limiter, nowNanos, "Refused {}: {}", kind, LogSanitizer.sanitize(details, MAX_CHARACTERS));
    }

    /** Logs a change and the actor who made it, without a rate limit. */
    public static void logChange(LogEvent event, String actor, String details) {
        event.log(LOG, "{}: {}", LogSanitizer.sanitize(actor, MAX_CHARACTERS),
                LogSanitizer.sanitize(details, MAX_CHARACTERS));
    }
}
