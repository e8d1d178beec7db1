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

    /** Uses up the allowance on three channels with several destinations. */
    private void exhaustAllowance() {
        client.peer.openChannel(3);
        for (int channel = 1; channel <= 3; channel++) {
            client.publish(channel, "other", 1, 1);
            client.publish(channel, ALLOWANCE / 3 + 1);
        }
        client.seconds(1);
        confirm("stop on 1", "stop on 2", "stop on 3");
    }

    private void confirm(String... expected) {
        assertThat(client.notifications()).containsExactly(expected);
        for (String each : expected) {
            client.peer.send(RawFrames.channelFlowOk(Integer.parseInt(each.split(" ")[2]), each.startsWith("go")));
        }
        client.millis(20);
    }

    /** Each argument is the destination of the thread that waits with a channel, or empty if there is none. */
    private void answerSurvey(String... destinations) {
        for (int channel = 1; channel <= destinations.length; channel++) {
            confirm("go on " + channel);
            if (destinations[channel - 1].isEmpty()) {
                client.millis(100);
            } else {
                client.publish(channel, destinations[channel - 1], 1, 1);
            }
            confirm("stop on " + channel);
        }
    }

    @Test
    void shouldStopOnlyTheChannelsOfBlockedThreads() {
        exhaustAllowance();
        answerSurvey("q", "other", "q");
        confirm("go on 2");

        client.broker.store(ALLOWANCE * 2 / 3);
        assertThat(client.notifications()).containsExactlyInAnyOrder("go on 1", "go on 3");
    }

    @Test
    void shouldRepeatTheSurveyIfBlockedPublishesContinue() {
        exhaustAllowance();
        answerSurvey("q", "", "other");
        confirm("go on 2", "go on 3");

        client.publish(2, 65);
        confirm("stop on 2", "stop on 3");
        answerSurvey("other", "q", "q");
        confirm("go on 1");
    }

    @Test
    void shouldStopAllChannelsBeforeReadingPauses() {
        exhaustAllowance();
        answerSurvey("q", "other", "other");
        confirm("go on 2", "go on 3");
        client.publish(2, ALLOWANCE * 3 / 4);
        confirm("stop on 2", "stop on 3");

        client.seconds(10);
        assertThat(client.notifications()).isEmpty();
        assertThat(client.peer.wire.paused).isFalse();
    }
}
