package io.sluicemq.testkit;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Limits how many JVMs of a build run {@linkplain HeavyTestDetector heavy} test classes at once. A class waits before
 * it starts, so the wait counts toward no timeout. JUnit loads this listener as a service.
 */
public final class HeavyTestLimiter implements TestExecutionListener {

    /** The build sets this property. A child JVM does not inherit it, and runs within the slot of its parent. */
    private static final String DIRECTORY = System.getProperty("test.slots.directory");

    /** Heavy tests also wait for disks and timers, so one slot for each core would leave the cores idle. */
    private static final int SLOTS = Runtime.getRuntime().availableProcessors() + 1;

    private static final HeavyTestDetector DETECTOR = new HeavyTestDetector();

    /** Nested classes and nested launchers share the slot of their JVM. */
    private static final Set<TestIdentifier> RUNNING = new HashSet<>();

    private static Closeable slot;

    @Override
    public void executionStarted(TestIdentifier test) {
        if (DIRECTORY != null && test.getSource().orElse(null) instanceof ClassSource source
                && DETECTOR.isHeavy(source.getClassName())) {
            enter(test);
        }
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        leave(test);
    }

    private static synchronized void enter(TestIdentifier test) {
        try {
            if (RUNNING.isEmpty()) {
                slot = new ProcessSlots(Path.of(DIRECTORY), SLOTS).acquire();
            }
            RUNNING.add(test);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while waiting for a slot", e);
        }
    }

    private static synchronized void leave(TestIdentifier test) {
        if (RUNNING.remove(test) && RUNNING.isEmpty()) {
            try {
                slot.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
