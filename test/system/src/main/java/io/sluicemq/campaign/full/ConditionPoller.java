package io.sluicemq.campaign.full;

import io.sluicemq.testkit.TestDeadline;
import java.util.concurrent.Callable;

final class ConditionPoller {

    private ConditionPoller() {}

    /** Polls {@code condition} every millisecond, for at most a minute. */
    static void await(String description, Callable<Boolean> condition) throws InterruptedException {
        long start = System.nanoTime();
        try {
            while (!condition.call()) {
                if (System.nanoTime() - start > TestDeadline.NANOS) {
                    throw new IllegalStateException("timed out waiting until " + description);
                }
                Thread.sleep(1);
            }
        } catch (InterruptedException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("while waiting until " + description, e);
        }
    }
}
