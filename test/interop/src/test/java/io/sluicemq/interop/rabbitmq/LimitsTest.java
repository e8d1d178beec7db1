package io.sluicemq.interop.rabbitmq;

import static io.sluicemq.interop.lab.InteropFixture.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.harness.RawAmqp091Client;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.ConfirmRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.metadata.config.LimitConfigKeys;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;

/** Limits, virtual hosts, users and shutdown, each on a specially configured broker. */
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs custom broker settings")
@Tag("full")
class LimitsTest {

    @Test
    @Spec({"RabbitMQ connection.blocked", "RabbitMQ connection.unblocked"})
    void shouldSendBlockedAndUnblocked() throws Exception {
        try (EmbeddedBroker broker = EmbeddedBroker
                .start(builder -> builder.limit(LimitConfigKeys.MESSAGE_MEMORY, 1L << 20))) {
            InteropFixture lab = InteropFixture.at(broker);
            String queue = lab.queue();
            Connection publishing = lab.connect();
            CompletableFuture<String> blocked = new CompletableFuture<>();
            CompletableFuture<Void> unblocked = new CompletableFuture<>();
            publishing.addBlockedListener(blocked::complete, () -> unblocked.complete(null));
            Channel channel = publishing.createChannel();
            ConfirmRecorder confirms = ConfirmRecorder.on(channel);
            var fault = broker.refusePaging(queue);
            for (int i = 0; i < 40; i++) {
                channel.basicPublish("", queue, null, new byte[100_000]);
            }
            assertThat(blocked.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).as("the reason").isNotBlank();
            assertThat(unblocked).isNotDone();
            // consuming and declaring are not blocked
            lab.connect().createChannel().queueDeclarePassive(queue);
            fault.clear();
            unblocked.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
            assertThat(confirms.acked(40)).hasSize(40);
            lab.cleanUp();
        }
    }

    @Test
    @Spec("0-9-1 connection.start")
    void shouldTimeOutTheHandshake() throws Exception {
        try (EmbeddedBroker broker = EmbeddedBroker.start(
                builder -> builder.limit(LimitConfigKeys.HANDSHAKE_TIMEOUT, Duration.ofSeconds(2)))) {
            InteropFixture lab = InteropFixture.at(broker);
            int beforeDefault = TestDeadline.millisBefore(LimitConfigKeys.HANDSHAKE_TIMEOUT.defaultValue());
            RawAmqp091Client silent = lab.dial().readTimeout(beforeDefault);
            RawAmqp091Client slow = lab.dial().readTimeout(beforeDefault);
            slow.send(new byte[] {'A', 'M'});
            RawAmqp091Client stopped = lab.dial().readTimeout(beforeDefault);
            stopped.authenticate(broker);
            RawAmqp091Client inTime = lab.raw();
            assertThat(silent.readToEnd()).isEmpty();
            slow.readToEnd();
            stopped.readToEnd();
            inTime.openChannel(1);
            lab.cleanUp();
        }
    }

    @Test
    @Spec("0-9-1 connection.start")
    void shouldEnforceConnectionLimits() throws Exception {
        try (EmbeddedBroker broker = EmbeddedBroker
                .start(builder -> builder.limit(LimitConfigKeys.MAX_UNAUTHENTICATED_CONNECTIONS, 1)
                        .limit(LimitConfigKeys.HANDSHAKE_TIMEOUT, Duration.ofMinutes(10)))) {
            InteropFixture lab = InteropFixture.at(broker);
            RawAmqp091Client[] peers = new RawAmqp091Client[2];
            for (int i = 0; i < peers.length; i++) {
                peers[i] = lab.dial();
                peers[i].readTimeout(TestDeadline.MILLIS); // the second waits until the first counts as idle
                peers[i].send(RawAmqp091Client.HEADER);
                peers[i].expect(0, AMQP.Connection.Start.class);
            }
            assertThat(peers[0].readToEnd()).isEmpty();
            lab.cleanUp();
        }
    }

    @Test
    @Spec("0-9-1 basic.publish")
    void shouldRefuseMessagesAboveTheLargestSize() throws Exception {
        try (EmbeddedBroker broker = EmbeddedBroker
                .start(builder -> builder.limit(LimitConfigKeys.MAX_MESSAGE_SIZE, 10_000L))) {
            InteropFixture lab = InteropFixture.at(broker);
            String queue = lab.queue();
            Channel channel = lab.channel();
            channel.basicPublish("", queue, null, new byte[10_000]);
            AmqpCloseReason.of(channel, () -> channel.basicPublish("", queue, null, new byte[10_001]))
                    .shouldBe(
                            AmqpCloseReason.channel(406, "PRECONDITION_FAILED - message size 10001 is larger than ",
                                    "60.40"));
            assertThat(lab.depth(queue)).isEqualTo(1);
            lab.cleanUp();
        }
    }

    @Test
    @Spec("0-9-1 connection.open")
    void shouldIsolateVirtualHostsAndUsers() throws Exception {
        try (EmbeddedBroker broker = EmbeddedBroker.start(builder -> builder.virtualHosts("/", "one", "two")
                .user("guest", "guest").user("ann", "secret", Set.of("one")))) {
            InteropFixture lab = InteropFixture.at(broker);
            Connection ann = lab.connect(factory -> {
                factory.setUsername("ann");
                factory.setPassword("secret");
                factory.setVirtualHost("one");
            });
            Channel one = ann.createChannel();
            one.queueDeclare("same name", false, true, false, null);
            one.basicPublish("", "same name", null, bytes("in one"));
            Channel two = lab.connect(factory -> factory.setVirtualHost("two")).createChannel();
            two.queueDeclare("same name", false, true, false, null);
            assertThat(two.basicGet("same name", true)).isNull();
            assertThat(InteropFixture.text(one.basicGet("same name", true))).isEqualTo("in one");
            AmqpCloseReason refusal = lab.refusedConnection(factory -> {
                factory.setUsername("ann");
                factory.setPassword("secret");
                factory.setVirtualHost("two");
            });
            assertThat(refusal.code()).isEqualTo(AMQP.NOT_ALLOWED);
            assertThat(refusal.text()).startsWith("NOT_ALLOWED - ")
                    .contains("access to vhost 'two' refused for user 'ann'");
            lab.cleanUp();
        }
    }

    @Test
    @Spec("0-9-1 connection.close")
    void shouldCloseConnectionsOnShutdown() throws Exception {
        EmbeddedBroker broker = EmbeddedBroker.start();
        InteropFixture lab = InteropFixture.at(broker);
        Connection connection = lab.connect();
        Channel channel = connection.createChannel();
        InteropFixture.consume(channel, channel.queueDeclare().getQueue(), false);
        CompletableFuture<ShutdownSignalException> ended = new CompletableFuture<>();
        connection.addShutdownListener(ended::complete);
        broker.close();
        AMQP.Connection.Close close =
                (AMQP.Connection.Close) ended.get(TestDeadline.SECONDS, TimeUnit.SECONDS).getReason();
        assertThat(close.getReplyCode()).isEqualTo(AMQP.CONNECTION_FORCED);
        assertThat(close.getReplyText()).startsWith("CONNECTION_FORCED - ");
        assertThatThrownBy(lab::connect).isInstanceOf(java.net.ConnectException.class);
    }
}
