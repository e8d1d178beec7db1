package io.sluicemq.interop.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.adminapi.ApiJson;
import io.sluicemq.adminclient.AdminSocketClient;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.EmbeddedCluster;
import io.sluicemq.harness.JmsLibrary;
import io.sluicemq.harness.RealClients;
import io.sluicemq.harness.ResourceStack;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.testkit.RunsElections;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.ObjectNode;

/**
 * Random maintenance under real clients with large prefetches. The queues and the libraries allow one attempt. Every message
 * passes an exchange that is declared only once, and must reach each application. {@code -Dtest.effort} multiplies the
 * rounds, and {@code -Dmaintenance.seed} chooses them.
 */
@Tag("full")
@RunsElections
class RandomMaintenanceTest {

    private static final int PUBLISHED_PER_ROUND = 40;
    private static final int RECEIVED_PER_STEP = 5;
    /** The consumers hold their prefetched messages on purpose. */
    private static final String SHORT_DRAIN = "limits: {drain-timeout: 200ms}\n";

    private interface Maintenance {
        void run() throws Exception;
    }

    private final Random random = new Random(Long.getLong("maintenance.seed", 1));
    private final List<PacedConsumer> consumers = new ArrayList<>();
    private int published;
    private int permitted;
    private String leader = "a";
    private String holder = "a";

    @TempDir
    Path directory;

    @Test
    void shouldDiscardNothingInTheTransfersRestartsAndFencesOfACluster() throws Exception {
        List<String> nodes = List.of("a", "b", "c");
        try (EmbeddedCluster cluster = new EmbeddedCluster(directory, "a", "b", "c")) {
            cluster.rootKeys = "standby: {port: HTTP_PORT}\n" + SHORT_DRAIN;
            cluster.startAll();
            Supplier<String> follower = () -> nodes.get((nodes.indexOf(leader) + 1 + random.nextInt(2)) % 3);
            List<Maintenance> operations = List.of(
                    () -> cluster.lead(follower.get()),
                    () -> restart(cluster, follower.get()),
                    () -> restart(cluster, leader),
                    () -> {
                        post(cluster.data(leader), "/api/fence", Map.of("fenced", true, "force", true));
                        post(cluster.data(leader), "/api/fence", Map.of("fenced", false));
                    });
            run(cluster.ports(), false, operations, () -> await().atMost(TestDeadline.DURATION).until(() -> {
                leader = cluster.awaitSuccessor("");
                return cluster.admin(leader).status().failuresTolerated() == 1;
            }));
        }
    }

    private static void restart(EmbeddedCluster cluster, String node) throws IOException {
        cluster.stop(node);
        cluster.start(node);
    }

    @Test
    void shouldDiscardNothingInTheMovesAndRestartsOfShards() throws Exception {
        try (ShardedBrokers shards = ShardedBrokers.start(directory, SHORT_DRAIN, "a", "b")) {
            Supplier<String> other = () -> holder.equals("a") ? "b" : "a";
            List<Maintenance> operations = List.of(
                    () -> shards.restart(holder),
                    () -> shards.restart(other.get()),
                    () -> {
                        holder = other.get();
                        post(shards.data("a"), "/api/vhosts/%2F/move", Map.of("to", holder));
                        await().atMost(TestDeadline.DURATION)
                                .until(() -> !shards.catalog(other.get()).state().copies().containsKey("/"));
                    });
            run(List.of(shards.port("a"), shards.port("b")), true, operations, shards::awaitConnected);
        }
    }

    private static void post(Path data, String path, Map<String, Object> body) throws Exception {
        AdminSocketClient.Response response =
                AdminSocketClient.request(data, "POST", path, (ObjectNode) ApiJson.value(body));
        assertThat(response.isSuccess()).as(response.reason()).isTrue();
    }

    /** @param durableExchange false where a non-durable exchange must last too */
    private void run(List<Integer> ports, boolean durableExchange, List<Maintenance> operations, Runnable awaitHealthy)
            throws Exception {
        Map<String, PacedConsumer.Client> clients = new LinkedHashMap<>();
        clients.put("rabbitmq", PacedConsumer::rabbitMq);
        clients.put("stomp", PacedConsumer::stomp);
        for (JmsLibrary library : List.of(JmsLibrary.AMQP010, JmsLibrary.AMQP10, JmsLibrary.CORE,
                JmsLibrary.OPENWIRE)) {
            clients.put(library.name(), PacedConsumer.jms(library, List.of()));
        }
        for (JmsLibrary library : List.of(JmsLibrary.AMQP10, JmsLibrary.OPENWIRE)) {
            clients.put(library + "-failover", PacedConsumer.jms(library, ports));
        }
        List<Maintenance> rounds = new ArrayList<>();
        Collections.nCopies(2 * Integer.getInteger("test.effort", 1), operations).forEach(rounds::addAll);
        Collections.shuffle(rounds, random);

        try (ResourceStack resources = new ResourceStack()) {
            Channel channel = connect(ports, resources);
            declare(channel, durableExchange, clients.keySet());
            clients.forEach((queue, client) -> consumers
                    .add(resources.push(new PacedConsumer(queue, client, ports, new Random(random.nextLong())))));
            for (Maintenance round : rounds) {
                publish(channel);
                permit(RECEIVED_PER_STEP);
                awaitPermitted(channel);
                awaitHealthy.run();
                permit(random.nextInt(2) * RECEIVED_PER_STEP); // these race with the operation
                round.run();
                channel = connect(ports, resources);
            }
            publish(channel);
            permit(published - permitted);
            awaitPermitted(channel);
        }
    }

    private static Channel connect(List<Integer> ports, ResourceStack resources) throws IOException {
        var connection = await().atMost(TestDeadline.DURATION).ignoreExceptions()
                .until(() -> RealClients.rabbitMq(BrokerUnderTest.at(ports.getFirst())).newConnection(), _ -> true);
        resources.push(connection::abort);
        return connection.createChannel();
    }

    private static void declare(Channel channel, boolean durableExchange, Set<String> queues) throws IOException {
        channel.queueDeclare("dead", true, false, false, null);
        channel.exchangeDeclare("work", "fanout", durableExchange, true, null);
        channel.exchangeBind("work", "amq.fanout", "");
        for (String queue : queues) {
            channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", "quorum", "x-delivery-limit", 0,
                    "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead"));
            channel.queueBind(queue, "work", "");
        }
    }

    private void publish(Channel channel) throws Exception {
        channel.confirmSelect();
        for (int i = 0; i < PUBLISHED_PER_ROUND; i++) {
            channel.basicPublish("amq.fanout", "", MessageProperties.PERSISTENT_TEXT_PLAIN.builder()
                    .headers(Map.of(PacedConsumer.NUMBER, published++)).build(), new byte[1]);
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
    }

    private void permit(int count) {
        permitted += count;
        consumers.forEach(each -> each.permit(count));
    }

    private void awaitPermitted(Channel channel) throws IOException {
        for (PacedConsumer consumer : consumers) {
            await().atMost(TestDeadline.DURATION).untilAsserted(() -> {
                if (channel.messageCount("dead") == 0) {
                    assertThat(consumer.received.size()).as(consumer.toString()).isEqualTo(permitted);
                }
            });
        }
        assertThat(channel.basicGet("dead", true)).as("a dead letter").isNull();
    }
}
