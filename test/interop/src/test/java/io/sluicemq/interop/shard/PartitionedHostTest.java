package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.server.data.DataDirectoryBackup;
import io.sluicemq.shard.catalog.LocalShard;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Admin operations on a partitioned virtual host: declarations, drains, links and backups. */
@Tag("full")
class PartitionedHostTest {

    @TempDir
    Path directory;

    private ShardedBrokers shards;
    private final StringWriter output = new StringWriter();

    @BeforeEach
    void start() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b", "c");
        shards.placements = "{virtual-host: /, partitioned: true}";
        shards.yaml = ShardOperator.YAML.replace("administrator", "administrator, link: true") + """
                declarations:
                  - virtual-host: /
                    queues: [{name: jobs}, {name: results}]
                    addresses: [{name: news, queues: [{name: readers, routing-type: multicast}]}]
                """;
        shards.startAll();
    }

    @AfterEach
    void stop() throws Exception {
        shards.close();
    }

    private ShardOperator operator(String shard) {
        return new ShardOperator(shards, shard, "guest");
    }

    private String request(String shard, String method, String path, String body, int status) throws Exception {
        HttpResponse<String> response = operator(shard).send(method, "/api/" + path, body.replace('\'', '"'));
        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        return response.body();
    }

    private static void publish(Channel channel, String exchange, String key, String body) throws Exception {
        channel.basicPublish(exchange, key, MessageProperties.PERSISTENT_BASIC, body.getBytes(UTF_8));
        channel.waitForConfirmsOrDie(60_000);
    }

    private static List<String> consume(Channel channel, String queue, boolean acknowledge) throws Exception {
        List<String> bodies = new CopyOnWriteArrayList<>();
        channel.basicConsume(queue, acknowledge, (_, each) -> bodies.add(new String(each.getBody(), UTF_8)), _ -> {});
        return bodies;
    }

    private static List<String> bodies(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(i -> prefix + i).toList();
    }

    @Test
    void shouldRouteOnEveryPartitionOnceADeclarationHasSucceeded() throws Exception {
        request("b", "PUT", "exchanges/%2F/orders", "{'type': 'fanout', 'durable': true}", 201);
        request("c", "PUT", "queues/%2F/billing", "{'durable': true, 'arguments': {'x-max-length': 9}}", 201);
        request("a", "POST", "bindings/%2F/e/orders/q/billing", "{'routing_key': 'k'}", 201);
        request("b", "POST", "definitions/%2F", "{'queues': [{'name': 'imported', 'durable': true}]}", 204);

        for (String shard : shards.members) {
            Channel channel = shards.channel(shard);
            channel.queueDeclarePassive("imported");
            channel.exchangeDeclare("orders", "fanout", true);
            channel.queueDeclare("billing", true, false, false, Map.of("x-max-length", 9L));
            channel.queueBind("billing", "orders", "k");
            publish(channel, "orders", "", shard);
            assertThat(channel.messageCount("billing")).isOne();
        }
        request("c", "DELETE", "bindings/%2F/e/orders/q/billing/k", "", 204);
        request("b", "DELETE", "queues/%2F/billing/contents", "", 204);
        for (String shard : shards.members) {
            Channel channel = shards.channel(shard);
            publish(channel, "orders", "", shard);
            assertThat(channel.messageCount("billing")).isZero();
        }
        request("a", "DELETE", "exchanges/%2F/orders", "", 204);
        assertThatThrownBy(() -> shards.channel("c").exchangeDeclarePassive("orders"))
                .hasStackTraceContaining("NOT_FOUND");

        assertThat(request("a", "PUT", "queues/%2F/x",
                "{'durable': true, 'arguments': {'x-single-active-consumer': true}}", 400))
                .contains("single active consumers; use an ordinary vhost");
        assertThat(
                request("a", "PUT", "queues/%2F/x", "{'durable': true, 'arguments': {'x-queue-type': 'stream'}}", 400))
                .contains("streams; use an ordinary vhost");
        assertThat(
                request("b", "PUT", "queues/%2F/x", "{'durable': true, 'arguments': {'x-last-value-key': 'k'}}", 400))
                .contains("last-value");
        assertThat(request("c", "PUT", "queues/%2F/x", "{'durable': true, 'auto_delete': true}", 400))
                .contains("auto-delete");
        assertThat(request("a", "DELETE", "queues/%2F/billing?if-empty=true", "", 400)).contains("if-empty");

        shards.yaml = shards.yaml.replace("{name: jobs}", "{name: jobs}, {name: reloaded}");
        shards.reload("a");
        shards.channel("c").queueDeclarePassive("reloaded");
    }

    @Test
    void shouldHideADeclarationUntilEveryPartitionHasIt() throws Exception {
        operator("c").fill("results", 3);
        shards.stop("c");

        assertThat(request("b", "PUT", "queues/%2F/late", "{'durable': true}", 503)).contains("committed", "shard c");
        request("b", "POST", "bindings/%2F/e/amq.fanout/q/jobs", "{}", 503);
        request("b", "DELETE", "queues/%2F/results", "", 503);
        assertThat(request("b", "PUT", "queues/%2F/results", "{'durable': true}", 503)).contains("earlier deletion");
        shards.restart("a");
        assertThatThrownBy(() -> shards.channel("a").queueDeclare("late", true, false, false, null))
                .hasStackTraceContaining("not on every partition");
        assertThatThrownBy(() -> shards.channel("b").queueBind("jobs", "amq.fanout", ""))
                .hasStackTraceContaining("not on every partition");

        shards.start("c");
        eventually(
                () -> assertThatCode(() -> shards.channel("b").queueDeclarePassive("late")).doesNotThrowAnyException());
        Channel c = shards.channel("c");
        publish(c, "amq.fanout", "", "bound");
        assertThat(c.messageCount("jobs")).isOne();
        request("b", "PUT", "queues/%2F/results", "{'durable': true}", 201);
        assertThat(c.messageCount("results")).isZero();
    }

    @Test
    void shouldDrainAPartitionAndAddItAgain() throws Exception {
        operator("c").fill("jobs", 100);
        Channel client = shards.channel("c");
        publish(client, "amq.topic", "news", "dead");
        client.basicReject(client.basicGet("readers", false).getEnvelope().getDeliveryTag(), false);
        consume(client, "jobs", false);

        shards.catalog("a").update(catalog -> catalog.withDraining("c", true)).get();

        eventually(() -> assertThat(shards.catalog("c").state().copies()).doesNotContainKey("/"));
        assertThat(shards.catalog("a").placements().get("/").shards()).containsExactly("a", "b");
        assertThat(client.getCloseReason()).hasMessageContaining("draining");
        Channel relayed = shards.channel("c");
        List<String> received = consume(relayed, "jobs", true);
        eventually(() -> assertThat(received).isEqualTo(bodies("c", 100)));
        eventually(() -> assertThat(operator("a").get("queues/%2F/DLQ").path("messages").asInt()).isOne());

        shards.catalog("a").update(catalog -> catalog.withDraining("c", false)).get();
        request("b", "PUT", "vhosts/%2F", "{'partitioned': true, 'shards': ['a', 'b', 'c']}", 204);
        assertThat(shards.catalog("c").refusal("/")).isNull();
        operator("c").fill("jobs", 1);
        eventually(() -> assertThat(received).hasSize(101));
    }

    @Test
    void shouldServeEveryPartitionThroughALinkThatIsPinnedToTheFirst() throws Exception {
        Channel local = shards.channel("c");
        String replies = local.queueDeclare().getQueue();
        shards.launch("remote", """
                declarations: [{virtual-host: /, queues: [{name: jobs}, {name: results}]}]
                federations:
                  - {name: link, urls: ['%s'], user: guest, password: guest, queues: [jobs, results], duplex: true, max-hops: 2}
                """.formatted(shards.url("b")));
        Channel remote = shards.channel("remote");

        operator("c").fill("jobs", 20);
        operator("remote").fill("results", 20);
        List<String> jobs = consume(remote, "jobs", true);
        List<String> results = consume(local, "results", true);

        eventually(() -> assertThat(jobs).isEqualTo(bodies("c", 20)));
        eventually(() -> assertThat(results).isEqualTo(bodies("remote", 20)));
        assertThat(shards.members).filteredOn(
                shard -> shards.broker(shard).links().stream().anyMatch(link -> link.name().equals("link")))
                .containsExactly("a");
        List<String> answers = consume(local, replies, true);
        publish(remote, "", replies, "reply");
        eventually(() -> assertThat(answers).containsExactly("reply"));
    }

    private int backUp(String shard, String name) {
        return backUp(shard, name, null);
    }

    private int backUp(String shard, String name, String set) {
        PrintWriter writer = new PrintWriter(output, true);
        return DataDirectoryBackup.run(shards.data(shard), directory.resolve(name + shard), null, false, set, writer,
                writer);
    }

    private void restoreAll(String name) throws Exception {
        for (String shard : shards.members) {
            shards.stop(shard);
            Files.move(shards.data(shard), directory.resolve("replaced-" + shard));
            Files.move(directory.resolve(name + shard), shards.data(shard));
        }
        shards.startAll();
    }

    private List<String> consumeAll() throws Exception {
        Channel channel = shards.channel("a");
        List<String> received = consume(channel, "jobs", true);
        for (String shard : shards.members) {
            publish(shards.channel(shard), "", "jobs", "end");
        }
        eventually(() -> assertThat(received).filteredOn("end"::equals).hasSize(3));
        eventually(() -> assertThat(operator("a").get("queues/%2F/jobs").path("messages").asInt()).isZero());
        return received.stream().filter(body -> !body.equals("end")).toList();
    }

    @Test
    void shouldRestoreTheMessagesThatMovedBetweenTwoBackups() throws Exception {
        operator("c").fill("jobs", 50);

        assertThat(backUp("b", "backup-")).as("%s", output).isZero();
        List<String> prefetched = consume(shards.channel("b"), "jobs", false);
        eventually(() -> assertThat(prefetched).hasSize(50));
        shards.restart("c");
        assertThat(backUp("c", "backup-") + backUp("a", "backup-")).as("%s", output).isZero();
        restoreAll("backup-");

        assertThat(consumeAll()).containsExactlyInAnyOrderElementsOf(bodies("c", 50));
        shards.stop("c");
        assertThat(backUp("b", "incomplete-")).isOne();
        assertThat(output.toString()).contains("shard c", "--allow-stale");
    }

    @Test
    void shouldRestoreEachMessageOnceFromConcurrentBackupsDuringTransfers() throws Exception {
        shards.members.forEach(shard -> assertThat(backUp(shard, "earlier-")).as("%s", output).isZero());
        operator("c").fill("jobs", 300);
        List<Channel> channels = List.of(shards.channel("a"), shards.channel("b"), shards.channel("c"));
        AtomicBoolean done = new AtomicBoolean();
        AtomicInteger rounds = new AtomicInteger();
        Thread rover = Thread.ofPlatform().start(() -> {
            while (!done.get()) {
                try (Channel channel = channels.get(rounds.getAndIncrement() % 3).getConnection().createChannel()) {
                    List<String> prefetched = consume(channel, "jobs", false);
                    eventually(() -> assertThat(prefetched).hasSizeGreaterThan(100));
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
            }
        });
        try {
            eventually(() -> assertThat(rounds).hasValueGreaterThan(3));
            assertThat(shards.members.parallelStream().map(shard -> backUp(shard, "backup-"))).as("%s", output)
                    .containsOnly(0);
            int before = rounds.get();
            eventually(() -> assertThat(rounds).hasValueGreaterThan(before + 2));
        } finally {
            done.set(true);
            rover.join();
        }
        restoreAll("backup-");

        assertThat(consumeAll()).containsExactlyInAnyOrderElementsOf(bodies("c", 300));
    }

    @Test
    void shouldRefuseAnOldPositionUnlessItIsNamedAndAMixtureOfSets() throws Exception {
        assertThat(backUp("a", "backup-")).as("%s", output).isZero();
        String set = Files.readString(directory.resolve("backup-a/backup-set.txt")).strip();
        Files.setLastModifiedTime(
                shards.data("b").resolve("backup-sets/next"), FileTime.from(Instant.now().minusSeconds(3600)));

        assertThat(backUp("b", "backup-")).isOne();
        assertThat(output.toString()).contains("lacks the later messages", "add --set " + set);
        assertThat(backUp("b", "backup-", set)).as("%s", output).isZero();
        assertThat(backUp("b", "again-", set)).isOne();
        operator("c").fill("jobs", 1);
        assertThat(backUp("c", "backup-", "new")).as("%s", output).isZero();

        shards.members.forEach(shards::stop);
        for (String shard : shards.members) {
            Files.move(shards.data(shard), directory.resolve("replaced-" + shard));
            Files.move(directory.resolve("backup-" + shard), shards.data(shard));
            shards.launch(shard, shards.config(shard));
        }
        for (String shard : shards.members) {
            eventually(() -> assertThat(shards.admin(shard).problems().toString()).containsPattern("but shard . from"));
            assertThat(shards.catalog(shard).state().served()).isEmpty();
        }
        Files.delete(shards.data("c").resolve("backup-set.txt"));
        shards.restart("c");
        assertThat(consumeAll()).containsExactly("c0");
        assertThat(shards.data("a").resolve("backup-set.txt")).doesNotExist();
    }

    @Test
    void shouldRefuseAPartitionThatIsRestoredAloneUntilTheOperatorAcceptsIt() throws Exception {
        assertThat(backUp("b", "backup-")).as("%s", output).isZero();
        shards.stop("b");
        Files.move(shards.data("b"), directory.resolve("replaced-b"));
        Files.move(directory.resolve("backup-b"), shards.data("b"));

        shards.launch("b", shards.config("b"));

        eventually(() -> assertThat(shards.admin("b").problems().toString()).contains("but shard a is not restored"));
        assertThat(shards.catalog("b").state().served()).isEmpty();
        Files.delete(shards.data("b").resolve("backup-set.txt"));
        shards.restart("b");
        eventually(() -> assertThat(shards.catalog("b").state().served()).contains("/"));
    }

    @Test
    void shouldRecoverTheDeclarationsOfLostRevisionsFromThePartitions() throws Exception {
        Map<String, byte[]> older = new HashMap<>();
        for (String shard : shards.members) {
            older.put(shard, Files.readAllBytes(shards.data(shard).resolve(LocalShard.FILE)));
        }
        request("a", "PUT", "vhosts/new", "{'partitioned': true, 'shards': ['a', 'b']}", 201);
        for (String host : List.of("new", "%2F")) {
            request("a", "PUT", "queues/" + host + "/q",
                    "{'durable': true, 'arguments': {'x-max-length': 9, 'x-overflow': 'reject-publish'}}", 201);
            request("a", "PUT", "exchanges/" + host + "/e", "{'type': 'fanout', 'durable': true}", 201);
            request("a", "POST", "bindings/" + host + "/e/e/q/q", "{}", 201);
        }
        shards.members.forEach(shards::stop);
        for (String shard : shards.members) {
            Files.write(shards.data(shard).resolve(LocalShard.FILE), older.get(shard));
        }
        Files.move(shards.data("c"), directory.resolve("lost"));
        shards.startAll();

        shards.admin("a").recoverCatalog(false);
        shards.admin("a").accept("c");
        request("a", "PUT", "vhosts/new", "{'partitioned': true, 'shards': ['a', 'b', 'c']}", 204);

        for (String host : List.of("new", "/")) {
            publish(shards.channel("c", "guest", "guest", host), "e", "", "kept");
            eventually(() -> assertThatCode(() -> shards.channel("c", "guest", "guest", host).queueDeclarePassive("q"))
                    .doesNotThrowAnyException());
            assertThat(shards.channel("c", "guest", "guest", host).messageCount("q")).isOne();
        }
        shards.channel("c").queueDeclarePassive("readers");
    }

    @Test
    void shouldApplyLaterDeclarationsAfterOnePartitionHasRejectedOne() throws Exception {
        Channel c = shards.channel("c");
        for (int i = 0; i < 20; i++) {
            c.queueDeclare();
        }
        request("a", "PUT", "vhost-limits/%2F/max-queues", "{'value': 20}", 204);

        assertThat(request("b", "PUT", "queues/%2F/late", "{'durable': true}", 503)).contains("rejected by shard c");
        request("b", "POST", "bindings/%2F/e/amq.fanout/q/late", "{}", 503);
        request("b", "PUT", "exchanges/%2F/later", "{'type': 'fanout', 'durable': true}", 201);

        c.exchangeDeclarePassive("later");
        assertThatThrownBy(() -> shards.channel("a").queueDeclarePassive("late"))
                .hasStackTraceContaining("not on every partition");
        request("a", "PUT", "vhost-limits/%2F/max-queues", "{'value': 40}", 204);
        request("c", "PUT", "queues/%2F/late", "{'durable': true}", 201);
        publish(c, "amq.fanout", "", "bound");
        assertThat(c.messageCount("late")).isOne();
    }

    @Test
    void shouldRefuseSettingsThatWouldDeleteAPartitionedQueue() throws Exception {
        String policy = "{'pattern': '.*', 'apply-to': 'queues', 'definition': {'expires': 1000}}";
        assertThat(request("b", "PUT", "policies/%2F/p", policy, 400)).contains("does not support expires");
        request("b", "PUT", "operator-policies/%2F/p", policy, 400);
        request("b", "PUT", "policies/other/p", policy, 201);

        String config = shards.config("a") + """
                address-settings: [{match: NAME, slow-consumer: {message-count: 1, policy: {name: delete, delete-persistent: true}}}]
                """;
        assertThatThrownBy(() -> shards.reload("a", config.replace("NAME", "news")))
                .hasMessageContainingAll("readers", "delete-persistent");
        shards.reload("a", config.replace("NAME", "jobs"));
        assertThat(request("b", "POST", "bindings/%2F/e/amq.topic/q/jobs", "{'routing_key': 'k'}", 400))
                .contains("delete-persistent");
    }
}
