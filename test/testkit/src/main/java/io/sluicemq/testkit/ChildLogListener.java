package io.sluicemq.testkit;

import java.io.PrintStream;
import java.util.List;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/** Prints the end of the log of each {@link ChildJvm} that ran during a failed test. JUnit loads it as a service. */
public final class ChildLogListener implements TestExecutionListener {

    private final PrintStream err = System.err;

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        List<ChildJvm> children = ChildJvm.STARTED.get();
        if (result.getStatus() == TestExecutionResult.Status.FAILED) {
            for (ChildJvm child : children) {
                err.println(test.getDisplayName() + " failed; the log of " + child + " ends with:\n" + child.logTail());
            }
        }
        // A child that is still running may serve further tests.
        children.removeIf(child -> !child.isAlive());
    }
}
