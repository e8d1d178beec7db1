package io.sluicemq.api.connection;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;

/**
 * A rate-limited logger that prefixes each line with the connection name. The number of suppressed lines is reported
 * with the next line. Owned by the connection's event loop.
 */
@LoopOwned
public final class ConnectionLog {

    /** Receives the lines that are not suppressed. */
    public interface Output {
        void line(LogEvent event, String format, Object[] arguments);
    }

    private static final int LINES_PER_PERIOD = 5;
    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Loop loop;
    private final String connection;
    private final Output output;
    private final Logger logger;
    /** Shared, so that a peer cannot flood the log by reconnecting. Null once a virtual host is open. */
    private LogLimit strangers;
    private long periodStart;
    private int lines;
    private long leftOut;

    /** Creates a logger that uses the shared {@code handshakeLimiter} until {@link #known} is called. */
    public ConnectionLog(Loop loop, String connection, LogLimit strangers, Logger logger) {
        this(loop, connection, strangers, logger,
                (event, format, arguments) -> event.log(logger, format, arguments));
    }

    /** Creates a logger for a connection that has already opened a virtual host. */
    public ConnectionLog(Loop loop, String connection, Logger logger, Output output) {
        this(loop, connection, null, logger, output);
    }

    private ConnectionLog(Loop loop, String connection, LogLimit strangers, Logger logger, Output output) {
        this.loop = loop;
        this.connection = connection;
        this.strangers = strangers;
        this.output = output;
        this.logger = logger;
        this.periodStart = loop.nanoTime();
    }

    /** Logs like {@link LogEvent#log}, unless the rate limit is exceeded. */
    public void line(LogEvent event, String format, Object... arguments) {
        long now = loop.nanoTime();
        if (strangers != null) {
            long times = strangers.take(now);
            if (times > 0) {
                String others = times == 1 ? "" : " (" + (times - 1) + " lines of other connections suppressed)";
                output.line(event, connection + others + ": " + format, arguments);
            }
            return;
        }
        if (now - periodStart >= PERIOD_NANOS) {
            periodStart = now;
            lines = 0;
        }
        if (lines == LINES_PER_PERIOD) {
            leftOut++;
            return;
        }
        lines++;
        String prefix = leftOut == 0 ? connection : connection + " (" + leftOut + " lines suppressed)";
        leftOut = 0;
        output.line(event, prefix + ": " + format, arguments);
    }

    /** Logs at DEBUG level without a rate limit. */
    public void debug(String format, Object... arguments) {
        logger.debug(connection + ": " + format, arguments);
    }

    /** Switches to the per-connection rate limit once the peer has opened a virtual host. */
    public void known() {
        strangers = null;
    }
}
