package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import io.sluicemq.clients.JavaxJmsAdapter;
import io.sluicemq.clients.JmsLibrary;
import io.sluicemq.interop.contract.CoreClient;
import io.sluicemq.management.AdminSocketClient;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Session;
import jakarta.jms.XASession;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.apache.activemq.artemis.core.transaction.impl.XidImpl;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.apache.activemq.command.ConnectionControl;
import org.apache.activemq.command.ConnectionId;
import org.apache.activemq.command.ConnectionInfo;
import org.apache.activemq.command.Response;
import org.apache.activemq.transport.DefaultTransportListener;
import org.apache.activemq.transport.Transport;
import org.apache.activemq.transport.TransportFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.JsonNodeFactory;

/** Clients that know one shard. A message stays on its producer's shard, which shows where a client is connected. */
@Tag("full")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // a client without a shard waits for ever
class ShardClientsTest {
    private ShardedBrokers shards;
    private int queues;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        shards = ShardedBrokers.start(directory, "", "a", "b", "c");
    }

    @AfterEach
    void stop() throws Exception {
        shards.close();
    }

    @Test
    void shouldSpreadNewConnectionsOverTheShardsIncludingOneThatIsAdded() throws Exception {
        List<Callable<Connection>> clients = new ArrayList<>();
        for (CoreClient client : CoreClient.values()) {
            Object factory = client.factory(shards.port("a"), Map.of());
            clients.add(() -> adapt(CoreClient.call(factory, "createConnection", "guest", "guest")));
        }
        clients.add(() -> connect(openWire("a")));
        for (Callable<Connection> client : clients) {
            assertSpread(client, "a", "b", "c");
        }

        shards.add("d");

        for (Callable<Connection> client : clients) {
            assertSpread(client, "d");
        }
    }

    private void assertSpread(Callable<Connection> client, String... names) throws Exception {
        String queue = declare();
        eventually(() -> {
            send(shards.closing(client.call()), queue); // a Core client forgets the topology with its last connection
            for (String name : names) {
                assertThat(count(name, queue)).as("messages on %s", name).isPositive();
            }
        });
    }

    @Test
    void shouldAnnounceNoShardWithoutClientUrls() throws Exception {
        shards.reload("a", shards.config("a").replace("']}", "'], client-urls: []}"));
        String queue = declare();
        var core = shards.closing(new ActiveMQConnectionFactory(tcp("a")));

        for (ConnectionFactory factory : List.of(core, core, core, openWire("a"), openWire("a"), openWire("a"))) {
            send(shards.closing(connect(factory)), queue);
        }

        assertThat(count("a", queue)).isEqualTo(6);
    }

    @Test
    void shouldFailOverToAShardThatTheyHaveLearned() throws Exception {
        List<Connection> connections = failoverClientsOn("b");
        connections.add(shards.closing(CoreClient.HORNETQ.connect(shards.port("b"), "guest", "guest",
                Map.of(CoreClient.HA, true, "ReconnectAttempts", -1, "RetryInterval", 100L))));
        send(connections.getLast(), declare()); // HornetQ learns its backup with the login

        shards.stop("b");

        assertSendTo(connections, "a", "c");
    }

    @Test
    void shouldRememberTheShardsThatWereDown() throws Exception {
        List<Connection> connections = failoverClientsOn("b");
        String queue = declare();
        shards.stop("a");
        shards.stop("c");
        for (Connection connection : connections) {
            send(connection, queue); // the responses follow the announcements
        }

        shards.stop("b");
        shards.start("a");
        shards.start("c");

        assertSendTo(connections, "a", "c");
    }

    @Test
    void shouldLeaveADrainingShard() throws Exception {
        List<Connection> connections = failoverClientsOn("b");
        var plainCore = shards.closing(new ActiveMQConnectionFactory(tcp("a")));
        Connection learning = shards.closing(connect(plainCore));
        Channel channel = shards.channel("b");

        var response = AdminSocketClient.request(
                shards.data("a"), "POST", "/api/shards/b/drain", JsonNodeFactory.instance.objectNode());

        assertThat(response.isSuccess()).as(response.toString()).isTrue();
        eventually(() -> assertThat(channel.getConnection().getCloseReason()).hasMessageContaining("is draining"));
        assertThatThrownBy(() -> shards.channel("b")).rootCause().hasMessageContaining("is draining");
        for (ConnectionFactory factory : List.of(qpid("b"), openWire("b"), artemis("b"))) {
            connections.add(shards.closing(connect(factory)));
        }
        connections.add(learning);
        assertSendTo(connections, "a", "c");
        eventually(() -> { // the announcement is asynchronous
            for (int i = 0; i < 4; i++) {
                assertThat(tryConnect(plainCore)).isTrue();
            }
        });
    }

    @Test
    void shouldNotAnnounceADrainToTheOpenWireClientsThatItCloses() throws Exception {
        List<String> lists = new CopyOnWriteArrayList<>();
        CountDownLatch closed = new CountDownLatch(1);
        Transport transport = TransportFactory.connect(URI.create(tcp("b")));
        shards.<AutoCloseable>closing(transport::stop);
        transport.setTransportListener(new DefaultTransportListener() {
            @Override
            public void onCommand(Object command) {
                if (command instanceof ConnectionControl control) {
                    lists.add(control.getConnectedBrokers());
                }
            }

            @Override
            public void onException(IOException error) {
                closed.countDown();
            }
        });
        transport.start();
        ConnectionInfo login = new ConnectionInfo(new ConnectionId("drained"));
        login.setUserName("guest");
        login.setPassword("guest");
        login.setFaultTolerant(true);
        assertThat(transport.request(login)).isExactlyInstanceOf(Response.class);

        AdminSocketClient.request(
                shards.data("a"), "POST", "/api/shards/b/drain", JsonNodeFactory.instance.objectNode());

        closed.await();
        assertThat(lists).isNotEmpty().allSatisfy(list -> assertThat(list.split(",")).contains(tcp("b")));
    }

    private static boolean tryConnect(ConnectionFactory factory) {
        try (Connection _ = connect(factory)) {
            return true;
        } catch (JMSException refused) {
            return false;
        }
    }

    private XASession xaSession(String shard) throws Exception {
        return shards.closing(JmsLibrary.CORE.connectXa(shards.port(shard), false)).createXASession();
    }

    private int branchesOfAllShards() throws Exception {
        return AdminSocketClient.request(shards.data("a"), "GET", "/api/xa", null).json().size();
    }

    private static void prepare(XASession session, JmsLibrary library, String queue, Xid branch) throws Exception {
        work(session, library, queue, branch);
        session.getXAResource().prepare(branch);
    }

    private static void work(XASession session, JmsLibrary library, String queue, Xid branch) throws Exception {
        session.getXAResource().start(branch, XAResource.TMNOFLAGS);
        session.createProducer(library.queue(session, queue)).send(session.createTextMessage("work"));
        session.getXAResource().end(branch, XAResource.TMSUCCESS);
    }

    private static Xid xid(String name) {
        return new XidImpl(new byte[] {1}, 1, name.getBytes(UTF_8));
    }

    private List<Connection> failoverClientsOn(String name) throws Exception {
        var stays = new org.apache.activemq.ActiveMQConnectionFactory("failover:(" + tcp(name) + ")?randomize=false");
        String queue = declare();
        List<Connection> connections = new ArrayList<>();
        for (ConnectionFactory factory : List.of(qpid(name), stays, artemis(name))) {
            connections.add(shards.closing(connect(factory)));
            send(connections.getLast(), queue);
        }
        assertThat(count(name, queue)).isEqualTo(connections.size());
        return connections;
    }

    private void assertSendTo(List<Connection> connections, String one, String other) throws Exception {
        for (Connection connection : connections) {
            String queue = declare();
            eventually(() -> {
                try {
                    send(connection, queue);
                } catch (JMSException e) {
                    throw new AssertionError("the failover interrupted a request", e);
                }
                assertThat(count(one, queue) + count(other, queue)).isPositive();
            });
        }
    }

    private String tcp(String name) {
        return "tcp://127.0.0.1:" + shards.port(name);
    }

    private ConnectionFactory qpid(String name) {
        return new JmsConnectionFactory("failover:(" + shards.url(name) + ")");
    }

    private ConnectionFactory openWire(String name) {
        return new org.apache.activemq.ActiveMQConnectionFactory("failover:(" + tcp(name) + ")");
    }

    private ConnectionFactory artemis(String name) {
        return shards.closing(
                new ActiveMQConnectionFactory(tcp(name) + "?ha=true&reconnectAttempts=-1&retryInterval=100"));
    }

    private static Connection connect(ConnectionFactory factory) throws JMSException {
        return factory.createConnection("guest", "guest");
    }

    private static Connection adapt(Object connection) throws ReflectiveOperationException {
        return connection instanceof Connection jakarta ? jakarta : JavaxJmsAdapter.adapt(connection);
    }

    private static void send(Connection connection, String queue) throws JMSException {
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        session.createProducer(session.createQueue(queue)).send(session.createTextMessage("here"));
        session.close();
    }

    private String declare() throws Exception {
        try (var connection = shards.channel("a").getConnection()) {
            return connection.createChannel().queueDeclare("q" + queues++, true, false, false, null).getQueue();
        }
    }

    private int count(String name, String queue) throws Exception {
        try (var connection = shards.channel(name).getConnection()) {
            return connection.createChannel().queueDeclare(queue, true, false, false, null).getMessageCount();
        }
    }
}
