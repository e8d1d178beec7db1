package io.sluicemq.protocol.common.connection;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * A rate-limited logger that prefixes each line with the connection name. The number of suppressed lines is reported
 * with the next line. Owned by the connection's event loop.
 */
@LoopOwned
public final class ConnectionLogger {

    /** Receives the lines that are not suppressed. */
    public interface Output {
        void log(LogEvent event, String format, @Nullable Object[] arguments);
    }

    private static final int LINES_PER_PERIOD = 5;
    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Loop loop;
    private final String connection;
    private final Output output;
    private final Logger logger;
    /** Shared, so that a peer cannot flood the log by reconnecting. Null once a virtual host is open. */
    private @Nullable LogRateLimiter handshakeLimiter;
    private long periodStart;
    private int lines;
    private long suppressed;

    /** Creates a logger that uses the shared {@code handshakeLimiter} until {@link #onOpened} is called. */
    public ConnectionLogger(Loop loop, String connection, LogRateLimiter handshakeLimiter, Logger logger) {
        this(loop, connection, handshakeLimiter, logger,
                (event, format, arguments) -> event.log(logger, format, arguments));
    }

    /** Creates a logger for a connection that has already opened a virtual host. */
    public ConnectionLogger(Loop loop, String connection, Logger logger, Output output) {
        this(loop, connection, null, logger, output);
    }

    private ConnectionLogger(Loop loop, String connection, @Nullable LogRateLimiter handshakeLimiter, Logger logger,
            Output output) {
        this.loop = loop;
        this.connection = connection;
        this.handshakeLimiter = handshakeLimiter;
        this.output = output;
        this.logger = logger;
        this.periodStart = loop.nanoTime();
    }

    /** Logs like {@link LogEvent#log}, unless the rate limit is exceeded. */
    public void log(LogEvent event, String format, @Nullable Object... arguments) {
        long now = loop.nanoTime();
        if (handshakeLimiter != null) {
            long count = handshakeLimiter.tryAcquire(now);
            if (count > 0) {
                String others = count == 1 ? "" : " (" + (count - 1) + " lines of other connections suppressed)";
                output.log(event, connection + others + ": " + format, arguments);
            }
            return;
        }
        if (now - periodStart >= PERIOD_NANOS) {
            periodStart = now;
            lines = 0;
        }
        if (lines == LINES_PER_PERIOD) {
            suppressed++;
            return;
        }
        lines++;
        String prefix = suppressed == 0 ? connection : connection + " (" + suppressed + " lines suppressed)";
        suppressed = 0;
        output.log(event, prefix + ": " + format, arguments);
    }

    /** Logs at DEBUG level without a rate limit. */
    public void debug(String format, @Nullable Object... arguments) {
        logger.debug(connection + ": " + format, arguments);
    }

    /** Switches to the per-connection rate limit once the peer has opened a virtual host. */
    public void onOpened() {
        handshakeLimiter = null;
    }
}
