package io.sluicemq.cluster.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FollowerAppenderTest {
    @Test
    void shouldKeepSignalsThatPrecedeTheWaitAsOne() throws InterruptedException {
        var signal = new FollowerAppender.WakeUpSignal();
        signal.signal();
        signal.signal();

        assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isTrue();
        assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isFalse();
    }
}
