package io.sluicemq.interop.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.impl.Frame;
import io.sluicemq.harness.RawAmqp091Client;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.testkit.ShortWait;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Heartbeats at the minimum interval of one second. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class HeartbeatsTest {

    @Test
    @Spec("0-9-1 §4.2.7")
    void shouldSendHeartbeatsAndAcceptThem(InteropFixture lab) throws Exception {
        try (RawAmqp091Client raw = lab.dial()) {
            raw.authenticate(lab.broker());
            raw.tuneAndOpen(lab.broker(), 10, 4096, 1);
            Frame heartbeat = RawAmqp091Client.frame(AMQP.FRAME_HEARTBEAT, 0);
            for (int i = 0; i < 3; i++) {
                raw.send(heartbeat);
                Frame frame = raw.read();
                assertThat(frame.getType()).isEqualTo(AMQP.FRAME_HEARTBEAT);
                assertThat(frame.getChannel()).isZero();
            }
            raw.openChannel(1);
        }
    }

    @Test
    @Spec("0-9-1 §4.2.7")
    void shouldCloseAConnectionThatSendsNoHeartbeat(InteropFixture lab) throws Exception {
        try (RawAmqp091Client raw = lab.dial()) {
            raw.authenticate(lab.broker());
            long silentSince = System.nanoTime();
            raw.tuneAndOpen(lab.broker(), 10, 4096, 1);
            // the broker keeps sending heartbeats until it times the client out
            for (Frame frame = raw.read(); frame != null; frame = raw.read()) {
                assertThat(frame.getType()).isEqualTo(AMQP.FRAME_HEARTBEAT);
            }
            // HeartbeatTest checks the exact time on a virtual clock.
            assertThat(Duration.ofNanos(System.nanoTime() - silentSince)).isGreaterThan(Duration.ofMillis(1_500));
        }
    }

    @Test
    @Spec("0-9-1 §4.2.7")
    void shouldKeepAnIdleConnectionOfTheClientAlive(InteropFixture lab) throws Exception {
        Connection connection = lab.connect(factory -> factory.setRequestedHeartbeat(1));
        Channel channel = connection.createChannel();
        await().during(Duration.ofMillis(2_600)).until(connection::isOpen);
        channel.exchangeDeclarePassive("amq.direct");
    }

    /** The input never pauses, so the test times out if input suppresses heartbeats. */
    @Test
    @Spec("0-9-1 §4.2.7")
    void shouldSendHeartbeatsUnderHeavyInput(InteropFixture lab) throws Exception {
        try (RawAmqp091Client raw = lab.dial()) {
            raw.authenticate(lab.broker());
            raw.tuneAndOpen(lab.broker(), 10, 131_072, 1);
            raw.openChannel(1);
            raw.readTimeout(ShortWait.millis(50));
            int heartbeats = 0;
            while (heartbeats < 2) {
                for (int i = 0; i < 100; i++) {
                    raw.publish(1, "nowhere", "m");
                }
                try {
                    heartbeats += raw.read().getType() == AMQP.FRAME_HEARTBEAT ? 1 : 0;
                } catch (java.net.SocketTimeoutException e) {
                    // no heartbeat yet, so keep publishing
                }
            }
        }
    }
}
