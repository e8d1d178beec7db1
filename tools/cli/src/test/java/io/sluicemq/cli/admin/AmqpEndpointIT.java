package io.sluicemq.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.cli.http.BrokerUnreachableException;
import io.sluicemq.cli.http.HttpClientConfig;
import io.sluicemq.cli.http.TrustStoreLoader;
import io.sluicemq.testkit.RefusingPort;
import io.sluicemq.testkit.TestCertificates;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AmqpEndpointIT {

    @ParameterizedTest
    @CsvSource({
        "127.0.0.1:5672, 127.0.0.1, 5672, false", "amqp://broker.example, broker.example, 5672, false",
        "AMQPS://broker.example, broker.example, 5671, true", "amqps://broker.example:1/, broker.example, 1, true",
        "amqps://[::1], ::1, 5671, true", "[::1]:7, ::1, 7, false"
    })
    void shouldParsePlainAndTlsEndpoints(String text, String host, int port, boolean tls)
            throws InvalidOptionValueException {
        assertThat(AmqpEndpoint.parse(text)).isEqualTo(new AmqpEndpoint(host, port, tls));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "here", ":5672", "here:", "here:0", "here:70000", "amqp://", "http://here:1",
        "amqps://ann:x@here",
        "amqp://here/vhost"})
    void shouldRejectInvalidEndpoints(String text) {
        assertThatThrownBy(() -> AmqpEndpoint.parse(text)).isInstanceOf(InvalidOptionValueException.class);
    }

    @Test
    @Tag("full")
    void shouldReportNonAmqpServer() throws Exception {
        try (ServerSocket http = serveHttpErrors(new ServerSocket(0, 9, InetAddress.getLoopbackAddress()))) {
            int port = http.getLocalPort();
            BrokerUnreachableException plain = unreachable(port, false, null);
            assertThat(plain).hasMessage(
                    "cannot receive from 127.0.0.1:" + port + ": invalid AMQP response");
            assertThat(plain.hints()).anyMatch(hint -> hint.contains("5672"))
                    .contains("if the port uses TLS, try --amqp amqps://127.0.0.1:" + port);

            BrokerUnreachableException tls = unreachable(port, true, null);
            assertThat(tls).hasMessageEndingWith("TLS handshake failed");
            assertThat(tls.hints()).anyMatch(hint -> hint.endsWith("--amqp amqp://127.0.0.1:" + port));
        }
    }

    @Test
    @Tag("full")
    void shouldReportUntrustedCertificate(@TempDir Path directory) throws Exception {
        TestCertificates certificates = TestCertificates.in(directory).addIssuer("other");
        try (ServerSocket https = serveHttpErrors(certificates.client("server").getServerSocketFactory()
                .createServerSocket(0, 9, InetAddress.getLoopbackAddress()))) {
            int port = https.getLocalPort();
            BrokerUnreachableException untrusted = unreachable(port, true, null);
            assertThat(untrusted).hasMessage("cannot receive from 127.0.0.1:" + port
                    + ": the broker's certificate is not trusted: --ca FILE");
            assertThat(unreachable(port, true, TrustStoreLoader.load(certificates.certificate("other"))).hints())
                    .singleElement().asString().contains("the issuer is not in the --ca file");
            assertThat(unreachable(port, true, TrustStoreLoader.load(certificates.certificate("ca"))))
                    .as("the handshake succeeds with a trusted CA").hasMessageContaining("invalid AMQP response");
        }
    }

    @Test
    void shouldReportConnectionRefused() throws Exception {
        try (RefusingPort refusing = new RefusingPort()) {
            assertThat(unreachable(refusing.port(), false, null)).hasMessageEndingWith(": connection refused");
        }
    }

    /** Sends an HTTP 400 on every connection. */
    private static ServerSocket serveHttpErrors(ServerSocket server) {
        Thread.ofVirtual().start(() -> {
            while (!server.isClosed()) {
                try (Socket socket = server.accept()) {
                    socket.getOutputStream()
                            .write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                    socket.getInputStream().readAllBytes();
                } catch (IOException e) {
                    continue; // the TLS handshake failed, or the server was closed
                }
            }
        });
        return server;
    }

    private static BrokerUnreachableException unreachable(int port, boolean tls, SSLContext trust) {
        HttpClientConfig access = new HttpClientConfig(URI.create("http://127.0.0.1:1"), "guest", "guest", "/", trust);
        return catchThrowableOfType(
                BrokerUnreachableException.class,
                () -> new AmqpEndpoint("127.0.0.1", port, tls).connect(access, "test"));
    }
}
