package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp091.BlockedTestPublisher.Kind;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import org.junit.jupiter.api.Test;

/** When the broker sends channel.flow to a client that may keep its channels in a pool. */
class PooledChannelTest {
    /** The messages of 8 KiB in half of the parking limit. The stub has no disk allowance. */
    private static final int ALLOWANCE = 512;

    private final BlockedTestPublisher client = new BlockedTestPublisher(Kind.RABBITMQ_JAVA);

    @Test
    void shouldResumeAChannelWhenItsConnectionSendsElsewhere() {
        client.publish(1, 10);
        assertThat(client.notifications()).containsExactly("stop on 1");

        client.publish(2, "other", 1, 1);
        client.publish(1, ALLOWANCE - 10);
        assertThat(client.notifications()).containsExactly("go on 1");

        client.publish(1, 1);
        assertThat(client.notifications()).containsExactly("stop on 1");
    }

    private void exhaustAllowance() {
        client.publish(1, "other", 1, 1);
        client.publish(2, "other", 1, 1);
        client.publish(2, ALLOWANCE);
        client.publish(1, 10);
        assertThat(client.notifications()).containsExactly("stop on 1");
    }

    @Test
    void shouldMoveTheStopIfItHasMissedTheBlockedThread() {
        exhaustAllowance();
        client.publish(2, 20);
        assertThat(client.notifications()).as("for publishes in flight").isEmpty();

        client.peer.send(RawFrames.channelFlowOk(1, false));
        client.publish(2, 3);
        assertThat(client.notifications()).containsExactlyInAnyOrder("go on 1", "stop on 2");

        client.broker.store(ALLOWANCE * 2 / 3);
        assertThat(client.notifications()).containsExactly("go on 2");
    }

    @Test
    void shouldStopAllChannelsBeforeReadingPauses() {
        exhaustAllowance();
        client.publish(2, ALLOWANCE * 3 / 4);

        assertThat(client.notifications()).containsExactly("stop on 2");
        assertThat(client.peer.wire.paused).isFalse();
    }
}
