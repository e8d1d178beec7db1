package io.sluicemq.testkit;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Dumps all threads, including virtual ones, shortly before the default test timeout. The timeout only interrupts a test,
 * so a deadlock otherwise ends with a killed JVM and no test name. JUnit loads this listener as a service.
 */
public final class HungTestReporter implements TestExecutionListener {

    private static final Duration DELAY = Duration.ofSeconds(Long.getLong("test.dump-after-seconds", 290));
    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(1, Thread.ofPlatform().daemon().name("hung-test-reporter").factory());

    static {
        // Tests that look for leaked threads must not see this one start.
        TIMER.prestartCoreThread();
    }

    private final PrintStream err = System.err;
    private final Map<TestIdentifier, Future<?>> reports = new ConcurrentHashMap<>();

    @Override
    public void executionStarted(TestIdentifier test) {
        if (test.isTest()) {
            reports.put(test, TIMER.schedule(() -> report(test), DELAY.toSeconds(), TimeUnit.SECONDS));
        }
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (reports.remove(test) instanceof Future<?> report) {
            report.cancel(false);
        }
    }

    private void report(TestIdentifier test) {
        try {
            Path dump = Files.createTempDirectory("sluicemq-hung-test-").resolve("threads.txt");
            ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                    .dumpThreads(dump.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.TEXT_PLAIN);
            err.println(Files.readString(dump) + "This thread dump is also in " + dump);
        } catch (IOException e) {
            e.printStackTrace(err);
        }
        err.println("A test is still running after " + DELAY.toSeconds() + " s: " + test.getUniqueId());
    }
}
