package io.sluicemq.harness;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.LoggerFactory;

/** Captures the warnings and errors of all embedded brokers in this JVM, also those of earlier tests. Thread-safe. */
public final class BrokerWarningLog implements AutoCloseable {

    private static final String BROKER = "io.sluicemq";

    /** Level, logger and message as {@code text}; {@code trace} is set if a stack trace follows them. */
    public record Line(String text, boolean trace) {}

    private final ConcurrentLinkedQueue<Line> lines = new ConcurrentLinkedQueue<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            if (event.getLevel().isGreaterOrEqual(Level.WARN)) {
                String text = event.getLevel() + " " + event.getLoggerName() + ": " + event.getFormattedMessage();
                lines.add(event.getThrowableProxy() == null
                        ? new Line(text, false)
                        : new Line(text + "\n" + ThrowableProxyUtil.asString(event.getThrowableProxy()), true));
            }
        }
    };

    private BrokerWarningLog() {}

    public static BrokerWarningLog listen() {
        BrokerWarningLog log = new BrokerWarningLog();
        Logger logger = logger();
        log.appender.setContext(logger.getLoggerContext());
        log.appender.start();
        logger.addAppender(log.appender);
        return log;
    }

    private static Logger logger() {
        // SLF4J returns a substitute factory while another thread initializes logging.
        while (!(LoggerFactory.getILoggerFactory() instanceof LoggerContext)) {
            Thread.onSpinWait();
        }
        return (Logger) LoggerFactory.getLogger(BROKER);
    }

    public List<Line> lines() {
        return List.copyOf(lines);
    }

    /** Removes and returns the captured lines. */
    public List<Line> takeLines() {
        List<Line> taken = new java.util.ArrayList<>();
        for (Line line = lines.poll(); line != null; line = lines.poll()) {
            taken.add(line);
        }
        return taken;
    }

    @Override
    public void close() {
        logger().detachAppender(appender);
        appender.stop();
    }
}
