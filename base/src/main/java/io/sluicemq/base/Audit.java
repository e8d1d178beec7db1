package io.sluicemq.base;

import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes changes and denials to the {@value #LOGGER} logger, one sanitized line per event and without secrets. Each
 * instance rate-limits one kind of denial and reports the suppressed count with its next line. Thread-safe.
 */
public final class Audit {

    public static final String LOGGER = "audit";

    private static final Logger LOG = LoggerFactory.getLogger(LOGGER);
    private static final int LINES = 20;
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int MAX_CHARACTERS = 500;

    private final LogLimit limit = new LogLimit(INTERVAL_NANOS, LINES);
    private final LogEvent event;
    private final String kind;

    /** Creates a logger for one kind of denial, such as {@code access}. */
    public Audit(LogEvent event, String kind) {
        this.event = event;
        this.kind = kind;
    }

    /** Logs a denied request. {@code nowNanos} must always come from the same clock. */
    public void refused(String what, long nowNanos) {
        long times = limit.take(nowNanos);
        if (times > 0) {
            event.log(LOG, "Refused {}: {}{}", kind, Printable.of(what, MAX_CHARACTERS),
                    times == 1 ? "" : " (" + (times - 1) + " similar lines suppressed)");
        }
    }

    /** Logs a change and the actor who made it, without a rate limit. */
    public static void changed(LogEvent event, String who, String what) {
        event.log(LOG, "{}: {}", Printable.of(who, MAX_CHARACTERS), Printable.of(what, MAX_CHARACTERS));
    }
}
