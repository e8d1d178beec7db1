package io.sluicemq.protocol.common.connection;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogOrigin;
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
    /** Shared until a virtual host is open, so that a peer cannot flood the log by reconnecting. */
    private LogRateLimiter limiter;
    private boolean opened;
    private LogOrigin origin = LogOrigin.NONE;

    /** Creates a logger that uses the shared {@code handshakeLimiter} until {@link #onOpened} is called. */
    public ConnectionLogger(Loop loop, String connection, LogRateLimiter handshakeLimiter, Logger logger) {
        this(loop, connection, handshakeLimiter, logger,
                (event, format, arguments) -> event.log(logger, format, arguments));
    }

    /** Creates a logger for a connection that has already opened a virtual host. */
    public ConnectionLogger(Loop loop, String connection, Logger logger, Output output) {
        this(loop, connection, new LogRateLimiter(PERIOD_NANOS, LINES_PER_PERIOD), logger, output);
        opened = true;
    }

    private ConnectionLogger(Loop loop, String connection, LogRateLimiter limiter, Logger logger, Output output) {
        this.loop = loop;
        this.connection = connection;
        this.limiter = limiter;
        this.output = output;
        this.logger = logger;
    }

    /** Logs like {@link LogEvent#log}, unless the rate limit is exceeded. */
    public void log(LogEvent event, String format, @Nullable Object... arguments) {
        long count = limiter.tryAcquire(loop.nanoTime());
        if (count > 0) {
            String lines = opened ? " lines" : " lines of other connections";
            String suppressed = count == 1 ? "" : " (" + (count - 1) + lines + " suppressed)";
            origin.run(() -> output.log(event, connection + suppressed + ": " + format, arguments));
        }
    }

    /** Logs at DEBUG level without a rate limit. */
    public void debug(String format, @Nullable Object... arguments) {
        logger.debug(connection + ": " + format, arguments);
    }

    /** Switches to the per-connection rate limit once the peer has opened a virtual host. */
    public void onOpened(LogOrigin client) {
        origin = client;
        if (!opened) {
            opened = true;
            limiter = new LogRateLimiter(PERIOD_NANOS, LINES_PER_PERIOD);
        }
    }
}
