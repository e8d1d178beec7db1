package io.sluicemq.interop.security;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import javax.net.SocketFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The settings with which a listener identifies its clients: proxies, mechanisms and the anonymous user. */
@Tag("full")
class ListenerIdentityTest {

    private static final byte[] VERSION_1 = "PROXY TCP4 192.0.2.7 10.0.0.1 4711 5672\r\n".getBytes(US_ASCII);
    private static final byte[] VERSION_2 =
            HexFormat.of().parseHex("0d0a0d0a000d0a515549540a" + "2111000c" + "c0000207" + "0a000001" + "12671628");

    @TempDir
    private static Path directory;

    private static InternalBroker broker;

    @BeforeAll
    static void start() throws IOException {
        broker = InternalBroker.builder().config(Files.writeString(directory.resolve("sluicemq.yaml"), """
                listeners:
                  direct: {port: 0, sasl-mechanisms: [AMQPLAIN]}
                  other: {port: 0, trusted-proxies: [10.0.0.0/8, '::1']}
                  proxied: {port: 0, trusted-proxies: [127.0.0.0/8], anonymous-user: public}
                users:
                  - {name: public, no-password: true}
                  - {name: local, password: secret, loopback-only: true}
                """)).start();
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static Connection connect(String listener, byte[] header, String user, String password) throws Exception {
        var factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(broker.port(listener));
        factory.setUsername(user);
        factory.setPassword(password);
        factory.setHandshakeTimeout(TestDeadline.MILLIS);
        factory.setAutomaticRecoveryEnabled(false);
        factory.setSocketFactory(new HeaderSocketFactory(header));
        return factory.newConnection();
    }

    @Test
    void shouldTakeTheClientAddressFromEitherVersion() throws Exception {
        for (byte[] header : List.of(VERSION_1, VERSION_2)) {
            try (Connection connection = connect("proxied", header, "", "")) {
                connection.createChannel().queueDeclare();
                assertThatThrownBy(() -> connect("proxied", header, "local", "secret"))
                        .isInstanceOf(AuthenticationFailureException.class);
            }
        }
        connect("proxied", "PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n".getBytes(US_ASCII), "local", "secret").close();
        assertThatThrownBy(() -> connect("proxied", "PROXY UNKNOWN\r\n".getBytes(US_ASCII), "local", "secret"))
                .isInstanceOf(AuthenticationFailureException.class);
    }

    @Test
    void shouldRefuseAHeaderFromAnUnlistedAddress() {
        for (byte[] header : List.of(VERSION_1, VERSION_2)) {
            assertThatThrownBy(() -> connect("other", header, "local", "secret")).isInstanceOf(IOException.class)
                    .isNotInstanceOf(AuthenticationFailureException.class);
        }
    }

    @Test
    void shouldRefuseAProxyThatSendsNoHeader() {
        byte[] request = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(US_ASCII);

        assertThatThrownBy(() -> connect("proxied", request, "", "")).isInstanceOf(IOException.class);
    }

    @Test
    void shouldOfferOnlyTheListedMechanisms() {
        assertThatThrownBy(() -> connect("direct", new byte[0], "local", "secret"))
                .hasMessageContaining("server offered [AMQPLAIN]");
    }

    @Test
    void shouldSayThatCredentialsAreMissing() {
        assertThatThrownBy(() -> connect("other", new byte[0], "", "")).hasMessageContaining("credentials are missing");
        assertThatThrownBy(() -> connect("other", new byte[0], "public", "x"))
                .hasMessageNotContaining("credentials are missing");
    }

    /** Sends a header first, as a proxy does. The client only creates unconnected sockets. */
    private static final class HeaderSocketFactory extends SocketFactory {

        private final byte[] header;

        HeaderSocketFactory(byte[] header) {
            this.header = header;
        }

        @Override
        public Socket createSocket() {
            return new Socket() {
                @Override
                public void connect(SocketAddress endpoint, int timeout) throws IOException {
                    super.connect(endpoint, timeout);
                    getOutputStream().write(header);
                }
            };
        }

        @Override
        public Socket createSocket(String host, int port) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Socket createSocket(InetAddress host, int port) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Socket createSocket(String host, int port, InetAddress local, int localPort) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort) {
            throw new UnsupportedOperationException();
        }
    }
}
