package io.sluicemq.testkit;

import java.time.Duration;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestPlan;

/**
 * Makes the {@link TestDeadline} the default timeout of Awaitility. JUnit loads this listener as a service, so code that
 * also runs in a campaign must pass the deadline to {@code atMost} itself.
 */
public final class AwaitilityDeadline implements TestExecutionListener {

    @Override
    public void testPlanExecutionStarted(TestPlan plan) {
        try {
            Class.forName("org.awaitility.Awaitility").getMethod("setDefaultTimeout", Duration.class)
                    .invoke(null, TestDeadline.DURATION);
        } catch (ClassNotFoundException _) {
            // This module does not use Awaitility.
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot set the default timeout of Awaitility", e);
        }
    }
}
