package io.sluicemq.interop.cluster;

import static io.sluicemq.harness.EmbeddedCluster.drain;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import io.sluicemq.harness.CoreClient;
import io.sluicemq.harness.EmbeddedCluster;
import io.sluicemq.harness.JavaxJmsAdapter;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.Connection;
import jakarta.jms.Session;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.Executor;
import org.apache.activemq.artemis.api.core.client.ActiveMQClient;
import org.apache.activemq.artemis.api.core.client.ServerLocator;
import org.apache.activemq.artemis.api.core.client.TopologyMember;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Core clients with {@code ha=true&reconnectAttempts=-1}, which know one node and learn the others. */
@Tag("full")
class CoreFailoverTest {
    /** A client that waits for its call timeout fails the test. */
    private static final Map<String, Object> FAILOVER = Map.of(
            CoreClient.HA, true, "ReconnectAttempts", -1, "RetryInterval", 100L, "CallTimeout",
            (long) TestDeadline.MILLIS);

    private EmbeddedCluster cluster;

    @BeforeEach
    void configure(@TempDir Path directory) {
        cluster = new EmbeddedCluster(directory, "a", "b", "c");
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    @Test
    void shouldMoveOnWhenTheirNodeStopsOrIsCutOff() throws Exception {
        cluster.clientUris = false;
        cluster.startAll();
        Map<CoreClient, Connection> connections = new EnumMap<>(CoreClient.class);
        Map<CoreClient, Session> sessions = new EnumMap<>(CoreClient.class);
        var hornetQThreads = new ReorderingExecutor();
        awaitAnnounced();
        for (CoreClient client : CoreClient.values()) {
            Object opened =
                    CoreClient.call(client.factory(cluster.port("a"), FAILOVER), "createConnection", "guest", "guest");
            Connection connection =
                    cluster.closing(opened instanceof Connection artemis ? artemis : JavaxJmsAdapter.adapt(opened));
            if (client == CoreClient.HORNETQ) {
                hornetQThreads.install(opened);
            }
            Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
            session.createConsumer(session.createQueue("witness"));
            connections.put(client, connection);
            sessions.put(client, session);
        }

        cluster.node("a").stop();
        assertResumed("c", "after the stop", connections, sessions);
        hornetQThreads.release();

        cluster.start("a");
        connections.values().forEach(cluster::closing); // a client cannot close once that node's stop ends the majority
        cluster.lead("b");
        assertResumed("c", "after the transfer", connections, sessions);

        cluster.isolate("b");
        assertResumed("c", "after the partition", connections, sessions);
    }

    @Test
    void shouldTryAgainAtOnceIfNoLeaderAcceptsTheirReconnect() throws Exception {
        cluster.clientUris = false;
        cluster.startAll();
        Map<CoreClient, Connection> connections = new EnumMap<>(CoreClient.class);
        Map<CoreClient, Session> sessions = new EnumMap<>(CoreClient.class);
        awaitAnnounced();
        for (CoreClient client : CoreClient.values()) {
            connections.put(client, cluster.closing(client.connect(cluster.port("a"), "guest", "guest", FAILOVER)));
            Session session = connections.get(client).createSession(true, Session.SESSION_TRANSACTED);
            session.createConsumer(session.createQueue("witness"));
            sessions.put(client, session);
        }

        cluster.isolate("b");
        cluster.stop("a"); // the clients reach their backup b, which has no leader
        await().until(() -> !cluster.acceptsConnections("b"));
        cluster.isolate("");

        assertResumed("c", "after the outage", connections, sessions);
    }

    /** HornetQ applies topology updates on a thread pool. This one withholds them, and then runs the latest first. */
    private static final class ReorderingExecutor implements Executor {
        private final Deque<Runnable> withheld = new ArrayDeque<>();
        private Executor pool;
        private Object factory;
        private Object firstNode;
        private boolean released;

        synchronized void install(Object connection) throws Exception {
            factory = field(connection, "sessionFactory").get(connection);
            firstNode = CoreClient.call(factory, "getConnectorConfiguration");
            pool = (Executor) field(factory, "threadPool").get(factory);
            field(factory, "threadPool").set(factory, this);
        }

        private static Field field(Object owner, String name) throws NoSuchFieldException {
            Field field = owner.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return field;
        }

        @Override
        public synchronized void execute(Runnable task) {
            // The client still needs the updates of its first node in order to leave it.
            if (!released && task.getClass().getName().contains("Channel0Handler") && hasMoved()) {
                withheld.push(task);
            } else {
                pool.execute(task);
            }
        }

        private boolean hasMoved() {
            try {
                return !firstNode.equals(CoreClient.call(factory, "getConnectorConfiguration"));
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }

        synchronized void release() {
            assertThat(withheld).hasSizeGreaterThan(1);
            released = true;
            withheld.forEach(Runnable::run);
        }
    }

    private void awaitAnnounced() throws Exception {
        ServerLocator locator =
                cluster.closing(ActiveMQClient.createServerLocator("tcp://127.0.0.1:" + cluster.port("a")));
        locator.createSessionFactory();
        await().until(() -> locator.getTopology().getMembers().stream()
                .anyMatch(member -> backupOf(member).equals("b")));
    }

    private static String backupOf(TopologyMember member) {
        return member.getBackup() == null ? "" : member.getBackup().getName();
    }

    private void assertResumed(
            String node, String text, Map<CoreClient, Connection> connections, Map<CoreClient, Session> sessions)
            throws Exception {
        await().ignoreExceptions()
                .until(() -> cluster.connect(node).createChannel().consumerCount("witness") == sessions.size());
        Channel reader = cluster.connect(node).createChannel();
        for (CoreClient client : CoreClient.values()) {
            connections.get(client).createSession().close(); // waits until the client has restored all sessions
            Session session = sessions.get(client);
            session.createProducer(session.createQueue("moved")).send(session.createTextMessage(text));
            session.commit();
            assertThat(drain(reader, "moved")).as("%s", client).containsExactly(text);
        }
    }

    @Test
    void shouldAnnounceEveryConfiguredNodeAndReplaceABackupThatFails() throws Exception {
        cluster.startAll();
        ServerLocator locator =
                cluster.closing(ActiveMQClient.createServerLocator("tcp://127.0.0.1:" + cluster.port("a")));
        locator.createSessionFactory();
        await().untilAsserted(() -> assertThat(locator.getTopology().getMembers())
                .map(member -> member.getPrimary().getParams().get("port") + " " + backupOf(member))
                .containsExactlyInAnyOrder(cluster.port("a") + " b", cluster.port("b") + " c",
                        cluster.port("c") + " a"));

        cluster.node("b").stop();

        await().untilAsserted(() -> assertThat(locator.getTopology().getMembers())
                .map(member -> member.getPrimary().getParams().get("port") + " " + backupOf(member))
                .contains(cluster.port("a") + " c"));
    }
}
