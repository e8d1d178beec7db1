package io.sluicemq.dist;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.DefaultJoranConfigurator;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.spi.ContextAwareBase;

/**
 * The default logging configuration; parsing it from XML would delay every start. Logs go to standard error, leaving
 * standard output for command results. {@code SLUICEMQ_LOG_LEVEL} and {@code SLUICEMQ_LOG_FORMAT} adjust it, and
 * {@code -Dlogback.configurationFile} replaces it.
 */
public final class LogConfigurator extends ContextAwareBase implements Configurator {

    private static final String PATTERN = "%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level %-7marker %logger{0}: %msg%n";

    /** Called by Logback through the service loader. */
    public LogConfigurator() {}

    @Override
    public ExecutionStatus configure(LoggerContext loggers) {
        DefaultJoranConfigurator files = new DefaultJoranConfigurator();
        files.setContext(loggers);
        if (files.configure(loggers) == ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY) {
            return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
        }
        ConsoleAppender<ILoggingEvent> stderr = new ConsoleAppender<>();
        stderr.setContext(loggers);
        stderr.setName("stderr");
        stderr.setTarget("System.err");
        stderr.setEncoder(encoder(loggers));
        stderr.start();
        loggers.getLogger("ROOT").addAppender(stderr);
        loggers.getLogger("ROOT").setLevel(Level.toLevel(variable("SLUICEMQ_LOG_LEVEL"), Level.INFO));
        // Suppress the startup diagnostics of Netty and Jetty at every log level.
        loggers.getLogger("io.netty").setLevel(Level.WARN);
        loggers.getLogger("org.eclipse.jetty").setLevel(Level.WARN);
        loggers.getLogger("org.apache.ratis").setLevel(Level.ERROR); // the cluster logs its own events
        loggers.getLogger("com.rabbitmq.client").setLevel(Level.OFF); // commands report their own connection errors
        loggers.getLogger("audit").setLevel(Level.INFO);
        return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
    }

    private static Encoder<ILoggingEvent> encoder(LoggerContext loggers) {
        Encoder<ILoggingEvent> encoder;
        if ("json".equals(variable("SLUICEMQ_LOG_FORMAT"))) {
            encoder = new JsonLogEncoder();
        } else {
            PatternLayoutEncoder text = new PatternLayoutEncoder();
            text.setPattern(PATTERN);
            encoder = text;
        }
        encoder.setContext(loggers);
        encoder.start();
        return encoder;
    }

    private static String variable(String name) {
        return System.getProperty(name, System.getenv(name));
    }
}
