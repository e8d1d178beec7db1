package io.sluicemq.testkit;

import java.io.OutputStream;
import java.io.PrintStream;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Holds back standard output and standard error, and prints the part that a test wrote only if the test fails. Tests
 * provoke errors on purpose, so the log of a passing test would hide the real failures. The output of a test includes
 * that of the tests that ran concurrently. The system property {@code test.output=true} prints everything at once.
 *
 * <p>The JUnit Platform loads this listener as a service in every module that depends on the test kit.
 */
public final class FailedTestOutput implements TestExecutionListener {

    /** The most output that is printed for one failure, in bytes. The oldest output is discarded first. */
    static final int CAPACITY = 128 * 1024;

    private final RingBuffer buffer = new RingBuffer();
    private final Map<String, Long> startPositions = new ConcurrentHashMap<>();
    private PrintStream out;
    private PrintStream err;

    @Override
    public void testPlanExecutionStarted(TestPlan plan) {
        out = System.out;
        err = System.err;
        if (!Boolean.getBoolean("test.output")) {
            PrintStream capture = new PrintStream(buffer, true, err.charset());
            System.setOut(capture);
            System.setErr(capture);
        }
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        startPositions.put(test.getUniqueId(), buffer.position());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Long start = startPositions.remove(test.getUniqueId());
        if (result.getStatus() == TestExecutionResult.Status.FAILED) {
            synchronized (buffer) {
                err.println("---- Output of the failed test " + test.getUniqueId());
                buffer.printSince(start == null ? 0 : start, err);
                result.getThrowable().ifPresent(failure -> failure.printStackTrace(err));
            }
        }
    }

    @Override
    public void testPlanExecutionFinished(TestPlan plan) {
        System.setOut(out);
        System.setErr(err);
    }

    private static final class RingBuffer extends OutputStream {
        private final byte[] bytes = new byte[CAPACITY];
        private long position;

        @Override
        public synchronized void write(int value) {
            bytes[(int) (position++ % CAPACITY)] = (byte) value;
        }

        synchronized long position() {
            return position;
        }

        synchronized void printSince(long start, PrintStream target) {
            long first = Math.max(start, position - CAPACITY);
            byte[] output = new byte[(int) (position - first)];
            for (int i = 0; i < output.length; i++) {
                output[i] = bytes[(int) ((first + i) % CAPACITY)];
            }
            if (first > start) {
                target.println("(" + (first - start) + " earlier bytes were discarded)");
            }
            target.writeBytes(output);
        }
    }
}
