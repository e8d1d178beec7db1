package io.sluicemq.cluster.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class NodeNetworkTest {
    /** No connection expires during a test. */
    private final NodeNetwork network = new NodeNetwork("a", Duration.ofHours(1));

    private final List<Socket> idle = new ArrayList<>();
    private int port;

    @BeforeEach
    void listen() throws IOException {
        port = network.listen("127.0.0.1", 0, () -> (_, payload) -> new byte[] {payload[0]});
        var route = new NodeNetwork.Route("127.0.0.1", port, port);
        network.configure(new NodeNetwork.Settings(Map.of("a", route, "b", route), null, null));
    }

    @AfterEach
    void close() throws IOException {
        network.close();
        for (Socket socket : idle) {
            socket.close();
        }
    }

    @Test
    @Tag("full")
    void shouldServeMembersWhileUnauthenticatedPeersHoldConnections() throws IOException {
        NodeConnection established = network.connect("a");
        established.call(NodeRequest.STATUS, new byte[] {1});
        for (int i = 0; i < 300; i++) {
            idle.add(new Socket("127.0.0.1", port));
        }

        assertThat(network.call("a", NodeRequest.STATUS, new byte[] {2})).containsExactly(2);
        assertThat(established.call(NodeRequest.STATUS, new byte[] {3})).containsExactly(3);
        assertThat(idle.getFirst().getInputStream().read()).isEqualTo(-1);
    }

    @Test
    void shouldEvictTheHandshakesOfTheHostThatHasMost() throws IOException {
        var pending = new PendingHandshakes<>(NodeConnection::close);
        var member = new NodeConnection(new Socket(), Duration.ZERO);
        pending.add(member, InetAddress.ofLiteral("192.0.2.1"));
        for (int i = 0; i < 2 * PendingHandshakes.CAPACITY; i++) {
            pending.add(new NodeConnection(new Socket(), Duration.ZERO), InetAddress.ofLiteral("192.0.2.2"));
        }

        assertThat(member.isClosed()).isFalse();
    }

    @Test
    void shouldReportAnAddressThatBelongsToAnotherNode() {
        assertThatThrownBy(() -> network.call("b", NodeRequest.STATUS, new byte[1]))
                .hasMessage("the address belongs to node a");
    }

    @Test
    void shouldLogAnUnexpectedFailureOfAHandler() {
        try (var log = new LogCapture()) {
            assertThatThrownBy(() -> network.call("a", NodeRequest.STATUS, new byte[0]))
                    .hasMessageContaining("out of bounds");
            assertThat(log.messages(Level.WARN)).anyMatch(line -> line.contains("request STATUS failed unexpectedly"));
        }
    }
}
