package io.sluicemq.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.sluicemq.testkit.TestDeadline;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class AwaitilityDeadlineTest {

    @Test
    void shouldWaitUntilTheTestDeadlineByDefault() {
        AtomicLong limit = new AtomicLong();
        await().conditionEvaluationListener(poll -> limit.set(poll.getElapsedTimeInMS() + poll.getRemainingTimeInMS()))
                .until(() -> true);
        assertThat(limit).hasValue(TestDeadline.MILLIS);
    }
}
