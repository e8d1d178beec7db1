package io.sluicemq.interop.link;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.link.LinkState;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.TcpProxy;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each failure gives a state with the reason and one log line, loses no message and affects no other link. */
@Tag("full")
class LinkFailureTest extends LinkedBrokers {

    private static final String STATIC = "queues: [q, other], forward: always";

    private final LogCapture log = closing(new LogCapture());

    private void assertLogged(String event, String reason, int lines) {
        assertThat(log.messages(Level.WARN))
                .filteredOn(line -> line.contains(event) && line.contains(reason))
                .hasSize(lines);
    }

    @Test
    void shouldReportWhyItCannotConnectAndRecover() throws Exception {
        Node b = start("b", "users: [{name: guest, password: guest, link: true}, {name: app, password: guest}]");
        Node a = start("a", "").declare("q");
        a.publish("q", 0, 5);
        String valid = entry("bridges", b.port(), STATIC);

        assertFails(a, entry("bridges", 1, STATIC), LinkState.CONNECTING, "connection refused");
        assertFails(a, valid.replace("amqp:", "amqps:"), LinkState.CONNECTING, "TLS");
        assertFails(a, valid.replace("password: guest", "password: wrong"), LinkState.REFUSED,
                "authentication failed");
        assertFails(a, valid.replace("user: guest", "user: app"), LinkState.REFUSED, "link: true");
        assertFails(a, entry("bridges", b.port(), STATIC + ", remote-virtual-host: absent"), LinkState.REFUSED,
                "absent");
        assertFails(a, entry("bridges", a.port(), STATIC), LinkState.REFUSED, "to itself");
        assertFails(a, entry("bridges", b.port(), STATIC + ", remote-address: /exchanges/x"), LinkState.REFUSED,
                "topics");

        a.reload(valid.replace("urls: [", "urls: ['amqp://127.0.0.1:1', "));
        b.declare("q").consume("q", 10, true).awaitInOrder(5);
    }

    private void assertFails(Node node, String yaml, LinkState state, String reason) throws Exception {
        node.reload(yaml);
        node.awaitLink("q", state, reason);
        node.awaitReady("q", 5);
        // The reason is empty while a further attempt is briefly open.
        eventually(() -> assertLogged("No connection", node.status().reason(), 1));
    }

    @Test
    void shouldRefuseOnlyTheLinksWithoutQueueOrPermission() throws Exception {
        String yaml = """
                auto-create-queues: false
                users:
                  - name: guest
                    password: guest
                    link: true
                    permissions: [{virtual-host: /, configure: ['#'], read: ['#'], write: [%s]}]
                """;
        Node b = start("b", yaml.formatted("missing, other")).declare("denied", "other");
        Node a = start("a", entry("bridges", b.port(), "queues: [missing, denied, other], forward: always"));
        for (String queue : List.of("missing", "denied", "other")) {
            a.publish(queue, 0, 5);
        }

        a.awaitLink("missing", LinkState.REFUSED, "no queue 'missing'");
        a.awaitLink("denied", LinkState.REFUSED, "write", "denied");
        b.awaitReady("other", 5);

        b.declare("missing").awaitReady("missing", 5);
        b.reload(yaml.formatted("'#'"));
        b.awaitReady("denied", 5);
        a.awaitLink("denied", LinkState.FLOWING);
        assertLogged("amqp://", "Link refused for queue 'denied'", 1);
    }

    @Test
    void shouldNotNameAQueueToALinkUntilItsUserHasAPermission() throws Exception {
        String yaml = """
                users:
                  - {name: guest, password: guest}
                  - {name: peer, password: guest, link: true, permissions: [{virtual-host: /, write: [%s]}]}
                """;
        Node b = start("b", yaml.formatted("open")).declare("secret", "open");
        LinkedBrokers.Subscriber secret = b.consume("secret", 1, true);
        Node a = start("a", entry("bridges", b.port(), "queues: ['#']").replace("user: guest", "user: peer"));
        a.declare("open").publish("open", 0, 5);
        b.consume("open", 1, true).awaitInOrder(5);
        assertThat(a.status().destinations()).noneMatch(link -> link.queue().equals("secret"));

        b.reload(yaml.formatted("'#'"));
        a.declare("secret").publish("secret", 0, 5);

        secret.awaitInOrder(5);
    }

    @Test
    void shouldKeepMessagesThatAFullQueueRejects() throws Exception {
        Node b = start("b", "address-settings: [{match: q, max-size-messages: 10, address-full-policy: fail}]");
        Node a = start("a", entry("bridges", b.port(), STATIC));
        a.publish("q", 0, 30);

        a.awaitLink("q", LinkState.REFUSED, "is full");
        b.consume("q", 10, true).awaitInOrder(30);
    }

    @ParameterizedTest
    @CsvSource({"none, q", "dead, dead"})
    void shouldSetAsideAMessageThatIsTooLarge(String deadLetterAddress, String holder) throws Exception {
        Node b = start("b", "limits: {max-message-size: 256KiB}").declare("q");
        Node a = start("a", entry("bridges", b.port(), STATIC)
                + "address-settings: [{match: q, dead-letter-address: " + deadLetterAddress + "}]");
        a.channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[300 * 1024]);
        a.publish("q", 0, 100);

        b.consume("q", 100, true).awaitInOrder(100);
        a.awaitLink("q", LinkState.REFUSED, "size limit of 262144");
        a.awaitReady(holder, 1);
        if (holder.equals("dead")) {
            assertThat(a.channel.basicGet(holder, true).getProps().getHeaders().get("x-death")).asString()
                    .contains("description=", "size limit of 262144");
        }
        assertLogged("Message refused", "size limit", 1);
    }

    @Test
    void shouldSkipMessagesAboveALimitThatWasLoweredWhileConnected() throws Exception {
        String yaml = "users: [{name: guest, password: guest, link: true, max-message-size: %s}]";
        Node b = start("b", yaml.formatted("none")).declare("q");
        Node a = start("a", entry("bridges", b.port(), STATIC));
        a.awaitLink("q", LinkState.FLOWING);
        b.reload(yaml.formatted("1KiB"));

        a.channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[2048]);
        a.publish("q", 0, 10);
        a.channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[400 * 1024]);
        a.publish("q", 10, 20);

        b.consume("q", 100, true).awaitInOrder(20);
        a.awaitReady("q", 2);
    }

    @Test
    void shouldResolveLostAcknowledgementsAfterARestartEvenWithoutDemand() throws Exception {
        Node b = start("b", "").declare("q");
        Node a = loseAcknowledgements(b, "");
        a.awaitLink("q", LinkState.IN_DOUBT);
        a.broker.stop();

        Node restarted = start("a", entry("bridges", b.port(), "queues: [q]"));

        restarted.awaitLink("q", LinkState.NO_DEMAND);
        restarted.publish("q", 5, 10);
        b.consume("q", 10, true).awaitInOrder(10);
    }

    @Test
    void shouldRequeueInDoubtMessagesAfterTheTimeout() throws Exception {
        Node a = loseAcknowledgements(start("b", "").declare("q"), ", in-doubt-timeout: 100ms");

        a.awaitReady("q", 5);
        assertThat(a.channel.basicGet("q", true).getEnvelope().isRedeliver()).isTrue();
    }

    @Test
    void shouldRequeueInDoubtMessagesOfARemovedEntry() throws Exception {
        Node a = loseAcknowledgements(start("b", "").declare("q"), "");
        a.awaitLink("q", LinkState.IN_DOUBT);

        a.reload("");

        a.awaitReady("q", 5);
    }

    @Test
    void shouldHandAStreamToAnotherUserOnlyAfterItsOwnerIsRevoked() throws Exception {
        String users = "users: [{name: guest, password: guest, link: %s}, {name: other, password: guest, link: true}]";
        Node b = start("b", users.formatted(true)).declare("q");
        Node a = loseAcknowledgements(b, "");
        a.reload(entry("bridges", b.port(), STATIC).replace("user: guest", "user: other"));
        eventually(() -> assertThat(a.status().toString()).contains("belongs to another user"));

        b.reload(users.formatted(false));

        a.publish("q", 5, 10);
        b.consume("q", 10, true).awaitInOrder(10);
    }

    /** Returns a disconnected broker that has sent five messages, which {@code b} has stored. */
    private Node loseAcknowledgements(Node b, String keys) throws Exception {
        TcpProxy proxy = closing(TcpProxy.to(b.port()));
        Node a = start("a", entry("bridges", proxy.port(), "queues: [q], forward: always" + keys));
        eventually(() -> assertThat(a.status().destinations()).anyMatch(link -> link.credit() >= 5));
        proxy.discardResponses(true);
        a.publish("q", 0, 5);
        b.awaitReady("q", 5);
        proxy.reset();
        return a;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldForwardExactlyOnceAcrossDisconnections(boolean bridge) throws Exception {
        Node a = start("a", "").declare("q");
        Node b = start("b", "").declare("q");
        TcpProxy proxy = closing(TcpProxy.to((bridge ? b : a).port()));
        (bridge ? a : b).reload(entry(bridge ? "bridges" : "federations", proxy.port(), "queues: [q]"));
        Subscriber subscriber = new Subscriber(b.channel, new LinkedBlockingQueue<>());
        b.channel.basicConsume("q", true, (tag, delivery) -> {
            subscriber.received().add(ByteBuffer.wrap(delivery.getBody()).getInt());
            if (subscriber.received().size() % 100 == 1) {
                proxy.reset();
            }
        }, tag -> {});

        a.publish("q", 0, 1000);

        subscriber.awaitInOrder(1000);
    }
}
