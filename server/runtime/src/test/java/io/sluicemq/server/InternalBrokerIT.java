package io.sluicemq.server;

import static io.sluicemq.testkit.BrokerAssertions.assertReaches;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.LongString;
import com.rabbitmq.client.SaslMechanism;
import com.rabbitmq.client.impl.LongStringHelper;
import io.sluicemq.metadata.config.LimitConfigKeys;
import io.sluicemq.metadata.config.ServerConfigKeys;
import io.sluicemq.testkit.FreePorts;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.TestDeadline;
import io.sluicemq.transport.ListenerCounters;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class InternalBrokerIT {

    @TempDir
    Path dir;

    @Test
    void shouldServeAClient() throws Exception {
        try (InternalBroker broker = InternalBroker.builder().port(0).start();
                Connection connection = connect(broker.amqpUri())) {
            roundTrip(connection, "hello");

            assertThat(broker.amqpUri()).isEqualTo("amqp://127.0.0.1:" + broker.amqpPort());
            assertThat(broker.port("amqp")).isEqualTo(broker.amqpPort());
            assertThat(broker.data()).isEmpty();
            assertReaches(() -> broker.counters().connections(), 1);
            assertReaches(() -> broker.counters().published(), 1);
            assertThat(broker.listenerCounters()).containsOnlyKeys("amqp");
            assertThat(broker.listenerCounters().get("amqp").open()).isEqualTo(1);
            assertThat(broker.listenerCounters().get("amqp").unauthenticated()).isZero();
            assertThat(broker.failedTasks()).isZero();
        }
    }

    @Test
    void shouldIsolateBrokersInOneProcess() throws Exception {
        try (InternalBroker one = InternalBroker.builder().port(0).data(dir.resolve("one")).ioThreads(1).start();
                InternalBroker two = InternalBroker.builder().port(0).data(dir.resolve("two")).ioThreads(2).start();
                Connection toTwo = connect(two.amqpUri())) {
            roundTrip(connect(one.amqpUri()), "one");
            roundTrip(toTwo, "two");
            one.stop();
            roundTrip(toTwo, "two again");

            assertReaches(() -> two.counters().published(), 2);
        }
    }

    @Test
    void shouldAuthenticateOnlyConfiguredUsers() throws Exception {
        try (InternalBroker broker = InternalBroker.builder()
                .port(0)
                .virtualHosts("/", "orders & more")
                .user("ann", "p@ss/word")
                .user("shop", "secret", Set.of("orders & more"))
                .start()) {
            connect(broker.amqpUri("ann", "p@ss/word", "orders & more")).close();
            connect(broker.amqpUri("shop", "secret", "orders & more")).close();

            assertThatThrownBy(() -> connect(broker.amqpUri())).isInstanceOf(AuthenticationFailureException.class);
            assertThatThrownBy(() -> connect(broker.amqpUri("ann", "wrong", "/")))
                    .isInstanceOf(AuthenticationFailureException.class);
            assertThatThrownBy(() -> connect(broker.amqpUri("shop", "secret", "/"))).isInstanceOf(IOException.class);
        }
    }

    @Test
    void shouldEnforceLimits() throws Exception {
        try (InternalBroker broker = InternalBroker.builder()
                .port(0)
                .limit(LimitConfigKeys.MAX_CONNECTIONS, 1)
                .limit(LimitConfigKeys.CHANNEL_MAX, 3)
                .limit(LimitConfigKeys.FRAME_MAX, 8192L)
                .limit(LimitConfigKeys.HEARTBEAT, Duration.ofSeconds(7))
                .limit(LimitConfigKeys.MAX_MESSAGE_SIZE, 1000L)
                .start();
                Connection connection = connect(broker.amqpUri())) {
            assertThat(connection.getChannelMax()).isEqualTo(3);
            assertThat(connection.getFrameMax()).isEqualTo(8192);
            assertThat(connection.getHeartbeat()).isEqualTo(7);
            assertThatThrownBy(() -> connect(broker.amqpUri())).isInstanceOf(IOException.class);

            Channel channel = connection.createChannel();
            CompletableFuture<String> closed = new CompletableFuture<>();
            channel.addShutdownListener(cause -> closed.complete(cause.getMessage()));
            channel.basicPublish("", "nowhere", null, new byte[1001]);
            assertThat(closed.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).contains("reply-code=406");
        }
    }

    @Test
    void shouldCloseSilentPeerAfterHandshakeTimeout() throws Exception {
        try (InternalBroker broker = InternalBroker.builder()
                .port(0)
                .limit(LimitConfigKeys.HANDSHAKE_TIMEOUT, Duration.ofMillis(200))
                .start();
                Socket silent = new Socket(InetAddress.getLoopbackAddress(), broker.amqpPort())) {
            silent.setSoTimeout(TestDeadline.millisBefore(LimitConfigKeys.HANDSHAKE_TIMEOUT.defaultValue()));

            assertThat(silent.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void shouldListenAtSeveralAddresses() throws Exception {
        Path file = Files.writeString(dir.resolve("broker.yaml"), """
                listeners:
                  first: {host: 0.0.0.0, port: 0}
                  second: {port: 0}
                """);

        try (InternalBroker broker = InternalBroker.builder().config(file).start()) {
            assertThat(broker.amqpUri()).isEqualTo("amqp://127.0.0.1:" + broker.port("first"));
            assertThat(broker.port("second")).isNotEqualTo(broker.amqpPort());
            connect("amqp://127.0.0.1:" + broker.port("second")).close();
            connect(broker.amqpUri()).close();
            assertThat(broker.listenerCounters().values())
                    .extracting(ListenerCounters::accepted)
                    .containsExactly(1L, 1L);
            assertThatThrownBy(() -> broker.port("third"))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessage("unknown listener third: expected one of first, second");
        }
    }

    @Test
    void shouldReportPortInUseAndUnlockDataDirectory() throws Exception {
        try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            InternalBrokerBuilder builder = InternalBroker.builder().port(other.getLocalPort()).data(dir);

            assertThatThrownBy(builder::start)
                    .isInstanceOf(StartupException.class)
                    .hasMessageStartingWith("cannot listen on 127.0.0.1:" + other.getLocalPort() + ": ")
                    .hasMessageEndingWith("Address already in use (change --port or listeners.amqp.port)");

            builder.port(0).start().stop();
        }
    }

    @Test
    void shouldReportUnknownHost() {
        assertThatThrownBy(() -> InternalBroker.builder().port(0).host("no-such-host.invalid").start())
                .isInstanceOf(StartupException.class)
                .hasMessage("cannot listen on no-such-host.invalid:0: unknown host name");
    }

    @Test
    void shouldReportDataDirectoryInUse() {
        try (InternalBroker broker = InternalBroker.builder().port(0).data(dir).start()) {
            assertThat(broker.data()).contains(dir);
            assertThatThrownBy(() -> InternalBroker.builder().port(0).data(dir).start())
                    .isInstanceOf(StartupException.class)
                    .hasMessage("data directory " + dir + " is already in use by this process ("
                            + ProcessHandle.current().pid() + ") (choose another with --data)");
        }
        InternalBroker.builder().port(0).data(dir).start().stop();
    }

    @Test
    void shouldReportInvalidOptionsInOneLine() {
        InternalBrokerBuilder builder = InternalBroker.builder()
                .port(-1)
                .ioThreads(0)
                .user("", "x")
                .limit(LimitConfigKeys.FRAME_MAX, 1L)
                .user("ann", null);

        assertThatThrownBy(builder::start)
                .isInstanceOf(StartupException.class)
                .hasMessage("the builder: port is '-1': expected a whole number from 0 to 65535;"
                        + " the builder: io-threads is '0': expected a whole number from 1 to 1024;"
                        + " the builder: user name is '': expected a name of 1 to 255 bytes without control characters;"
                        + " the builder: frame-max is '1': expected a size such as 64KiB, 10MiB or a plain number of bytes,"
                        + " from 4KiB to 16MiB;"
                        + " the builder: the password of ann is not valid: expected a non-empty password without NUL characters");
    }

    @Test
    void shouldWarnOnceThatRemoteClientsCannotLogIn() {
        try (LogCapture log = new LogCapture()) {
            InternalBroker.builder().port(0).host("0.0.0.0").start().stop();
            assertThat(log.messages(Level.WARN))
                    .containsExactly("Remote clients cannot log in: no users are configured and guest is restricted to"
                            + " loopback");
        }
        try (LogCapture log = new LogCapture()) {
            InternalBroker.builder().port(0).start().stop();
            InternalBroker.builder().port(0).host("0.0.0.0").user("ann", "secret").start().stop();
            assertThat(log.messages(Level.WARN)).isEmpty();
        }
    }

    @Test
    void shouldRejectDuplicateUser() throws Exception {
        Path file = Files.writeString(dir.resolve("broker.yaml"), "users: [{name: ann, password: one}]");

        assertThatThrownBy(() -> InternalBroker.builder().config(file).user("ann", "two").start())
                .isInstanceOf(StartupException.class)
                .hasMessage("the builder: duplicate user 'ann'");
    }

    @Test
    void shouldAllowAnonymousLoginIfEnabled() throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setSaslConfig(mechanisms -> List.of(mechanisms).contains("ANONYMOUS") ? new Anonymous() : null);

        try (InternalBroker broker = InternalBroker.builder().port(0).anonymousLogin(true).start()) {
            factory.setPort(broker.amqpPort());
            factory.newConnection().close();
        }
        try (InternalBroker broker = InternalBroker.builder().port(0).start()) {
            factory.setPort(broker.amqpPort());
            assertThatThrownBy(factory::newConnection).isInstanceOf(IOException.class);
        }
    }

    private static final class Anonymous implements SaslMechanism {
        @Override
        public String getName() {
            return "ANONYMOUS";
        }

        @Override
        public LongString handleChallenge(LongString challenge, String username, String password) {
            return LongStringHelper.asLongString("");
        }
    }

    @Test
    void shouldRejectOptionOfAnotherSection() {
        assertThatThrownBy(() -> InternalBroker.builder().limit(ServerConfigKeys.IO_THREADS, 1))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("io-threads is not an option of section limits");
    }

    @Test
    void shouldCloseConnectionsAndReleasePortOnStop() throws Exception {
        int port = FreePorts.next();
        InternalBroker broker = InternalBroker.builder().port(port).start();
        CompletableFuture<String> goodbye = new CompletableFuture<>();
        connect(broker.amqpUri()).addShutdownListener(cause -> goodbye.complete(cause.getMessage()));

        broker.stop();
        broker.stop();

        assertThat(goodbye.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).contains("reply-code=320")
                .contains("the broker is stopping");
        assertThatThrownBy(broker::counters)
                .isInstanceOf(IllegalStateException.class)
                .hasMessage("the broker has been stopped");
        InternalBroker.builder().port(port).start().stop();
    }

    @Test
    void shouldNotLeakThreads() throws Exception {
        Set<Thread> before = Thread.getAllStackTraces().keySet();

        try (InternalBroker broker = InternalBroker.builder().port(0).start();
                Connection connection = connect(broker.amqpUri())) {
            roundTrip(connection, "x");
        }

        Set<Thread> after = Thread.getAllStackTraces().keySet();
        assertThat(after)
                .filteredOn(thread -> thread.getName().startsWith("sluicemq") && thread.isAlive())
                .isSubsetOf(before);
    }

    private static Connection connect(String uri) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(uri);
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }

    private static void roundTrip(Connection connection, String body) throws Exception {
        try (Channel channel = connection.createChannel()) {
            String queue = channel.queueDeclare().getQueue();
            channel.confirmSelect();
            channel.basicPublish("", queue, null, body.getBytes(StandardCharsets.UTF_8));
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            assertThat(channel.basicGet(queue, true).getBody()).asString(StandardCharsets.UTF_8).isEqualTo(body);
            channel.queueDelete(queue);
        }
    }
}
