package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class DelayingProxyTest {
    @Test
    void shouldForwardBothDirectionsAndThenTheClose() throws IOException {
        try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                var proxy = new DelayingProxy(server.getLocalPort(), Duration.ofMillis(5));
                var client = new Socket(InetAddress.getLoopbackAddress(), proxy.port())) {
            client.getOutputStream().write(new byte[] {1, 2, 3});
            try (Socket accepted = server.accept()) {
                accepted.getOutputStream().write(accepted.getInputStream().readNBytes(3));
            }

            assertThat(client.getInputStream().readAllBytes()).containsExactly(1, 2, 3);
        }
    }
}
