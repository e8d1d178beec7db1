package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import io.sluicemq.cli.admin.BrowseCommand;
import io.sluicemq.cli.admin.DescribeCommand;
import io.sluicemq.cli.admin.ExportMessagesCommand;
import io.sluicemq.cli.admin.ImportMessagesCommand;
import io.sluicemq.cli.admin.ListResourcesCommand;
import io.sluicemq.cli.admin.MessageOperationCommand;
import io.sluicemq.cli.admin.RouteCommand;
import io.sluicemq.cli.admin.WhyBlockedCommand;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.interop.identity.ConsoleBrowser;
import io.sluicemq.interop.shard.ShardOperator.Result;
import java.net.URLEncoder;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** The HTTP API, the command line and the console over virtual hosts with three partitions. */
@Tag("full")
class ShardManagementTest {

    private static ShardedBrokers shards;
    private static ShardOperator a;
    private static ShardOperator b;
    private static ShardOperator c;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        shards = new ShardedBrokers(directory, "a", "b", "c");
        shards.placements = "{virtual-host: /, partitioned: true}, {virtual-host: other, partitioned: true}";
        shards.yaml = ShardOperator.YAML + """
                address-settings:
                  - {match: tight, max-size-messages: 2, address-full-policy: block}
                declarations:
                  - virtual-host: other
                    queues: [{name: audit}, {name: offline}]
                    bindings:
                      - {source: amq.topic, queue: audit, routing-key: prices}
                      - {source: amq.topic, queue: offline, routing-key: prices}
                """;
        shards.startAll();
        a = new ShardOperator(shards, "a", "guest");
        b = new ShardOperator(shards, "b", "guest");
        c = new ShardOperator(shards, "c", "guest");
        awaitAnswers();
    }

    /** A shard's first request loads many classes, and so may exceed the timeout on a busy machine. */
    private static void awaitAnswers() {
        eventually(() -> b.get("overview"));
    }

    @AfterAll
    static void stop() throws Exception {
        shards.close();
    }

    private static void fill(String queue, int onA, int onB, int onC) throws Exception {
        assertThat(b.send("PUT", "/api/queues/%2F/" + queue, "{\"durable\":true}").statusCode()).isEqualTo(201);
        a.fill(queue, onA);
        b.fill(queue, onB);
        c.fill(queue, onC);
    }

    private static List<String> column(JsonNode rows, String field) {
        return rows.valueStream().map(each -> each.path(field).asString()).toList();
    }

    private static List<String> partitions(String queue) throws Exception {
        return column(b.get("queues/%2F/" + queue).path("shards"), "messages");
    }

    @Test
    void shouldSortAndPageQueuesByTheirSums() throws Exception {
        fill("sort.even", 3, 3, 3); // the longest queue, but on no single shard
        fill("sort.left", 4, 4, 0);
        fill("sort.right", 0, 0, 5);

        String list = "queues?name=sort.&sort=messages&sort_reverse=true&page_size=2&page=";
        JsonNode first = b.get(list + 1);
        assertThat(column(first.path("items"), "name")).containsExactly("sort.even", "sort.left");
        assertThat(column(first.path("items"), "messages")).containsExactly("9", "8");
        assertThat(first.path("filtered_count").asInt()).isEqualTo(3);
        assertThat(b.get(list + "2&columns=name").path("items")).hasToString("[{\"name\":\"sort.right\"}]");
        assertThat(column(b.get(list + "1&shard=c").path("items"), "messages")).containsExactly("5", "3");
        assertThat(column(b.get("addresses?name=sort."), "used_messages")).containsExactly("9", "8", "5");
        assertThat(partitions("sort.left")).containsExactly("4", "4", "0");
        assertThat(b.run(new DescribeCommand(), "queue", "sort.right").out()).containsPattern("c +running +5 ");
        assertThat(b.send("GET", "/api/queues?shard=d", "").statusCode()).isEqualTo(400);
        assertThat(b.send("GET", "/api/queues?sort=size", "").statusCode()).isEqualTo(400);
        assertThat(b.send("DELETE", "/api/queues/%2F/sort.left/contents?shard=a", "").statusCode()).isEqualTo(400);
    }

    @Test
    void shouldExplainTheBacklogsAndRoutesOfEveryShard() throws Exception {
        fill("backlog", 30, 0, 0);
        Channel channel = shards.channel("c");
        assertThat(
                b.send("POST", "/api/bindings/%2F/e/amq.topic/q/backlog", "{\"routing_key\":\"backlog\"}").statusCode())
                .isEqualTo(201);
        channel.basicPublish("amq.topic", "backlug", null, new byte[1]);

        eventually(() -> assertThat(b.run(new WhyBlockedCommand(), "amq.topic").out()).containsSubsequence(
                "Shard a:", "30 ready", "cause: no consumer", "Shard c:", "topic backlug",
                "nearest binding: 'backlog'"));
        assertThat(b.run(new RouteCommand(), "amq.topic", "--key", "backlog").out())
                .containsOnlyOnce("queue backlog via topic backlog");

        channel.basicQos(1);
        channel.basicConsume("backlog", false, (_, _) -> {}, _ -> {});
        eventually(() -> assertThat(b.run(new WhyBlockedCommand(), "backlog").out())
                .containsSubsequence("Shard a:", "cause: remote consumers", "Shard c:", "1 unacknowledged"));
        channel.getConnection().close();
        assertThat(b.send("DELETE", "/api/queues/%2F/backlog", "").statusCode()).isEqualTo(204);
    }

    @Test
    void shouldListMoreLocalQueuesThanOneBatch() throws Exception {
        List<String> names = new ArrayList<>();
        List<Channel> owners = List.of(shards.channel("a"), shards.channel("c"));
        for (int i = 0; i < 600; i++) {
            names.add(owners.get(i % 2).queueDeclare().getQueue());
        }

        assertThat(column(b.get("queues?name=amq.gen&columns=name"), "name"))
                .isSorted().doesNotHaveDuplicates().containsAll(names);
        for (Channel owner : owners) {
            owner.getConnection().close();
        }
    }

    @Test
    void shouldCountSharedQueuesOnceAndRespectPermissions() throws Exception {
        for (String shard : List.of("a", "b", "c")) {
            Channel channel = shards.channel(shard, "guest", "guest", "other");
            channel.queueDeclare("audit", true, false, false, Map.of());
            channel.queueBind("audit", "amq.topic", "prices");
            if (shard.equals("c")) {
                channel.basicConsume("audit", true, (_, _) -> {}, _ -> {});
            }
        }
        fill("secret", 1, 1, 1);
        ShardOperator tenant = new ShardOperator(shards, "b", "tenant");
        eventually(() -> tenant.get("overview"));

        JsonNode topic = tenant.get("topics/other/prices");
        assertThat(topic.path("subscriptions").asInt()).isEqualTo(2);
        assertThat(topic.path("offline_subscriptions").asInt()).isEqualTo(1);
        assertThat(tenant.get("queues/other/audit").path("consumers").asInt()).isEqualTo(1);
        assertThat(column(tenant.get("consumers"), "shard")).containsExactly("c");
        assertThat(column(tenant.get("queues"), "vhost")).containsExactly("other", "other");
        assertThat(tenant.get("overview").at("/queue_totals/messages").asInt()).isZero();
        assertThat(tenant.send("GET", "/api/queues/%2F/secret?shard=c", "").statusCode()).isEqualTo(403);
        assertThat(tenant.send("POST", "/api/queues/%2F/secret/delete", "{}").statusCode()).isEqualTo(403);
        assertThat(tenant.send("POST", "/api/shards/c/drain", "{}").statusCode()).isEqualTo(403);
        eventually(() -> {
            int all = b.get("queues/other?internal=true").size();
            assertThat(tenant.get("overview").at("/object_totals/queues").asInt()).isGreaterThanOrEqualTo(all)
                    .isEqualTo(b.get("vhosts/other").path("queues").asInt());
        });
    }

    @Test
    void shouldCountTrafficButNotConsumersBetweenShards() throws Exception {
        fill("pulled", 5, 0, 0);
        shards.channel("c").basicConsume("pulled", false, (_, _) -> {}, _ -> {});

        eventually(() -> assertThat(partitions("pulled")).containsExactly("0", "0", "5"));
        assertThat(b.get("queues/%2F/pulled").path("consumers").asInt()).isEqualTo(1);
        assertThat(column(b.get("consumers?name=pulled"), "shard")).containsExactly("c");
        assertThat(b.get("shards").at("/0/sent").asInt()).isGreaterThanOrEqualTo(5);
        assertThat(b.get("shards").at("/2/received").asInt()).isGreaterThanOrEqualTo(5);
    }

    @Test
    void shouldCloseConnectionOfAnotherShard() throws Exception {
        Channel channel = shards.channel("c");
        String queue = channel.queueDeclare().getQueue();
        channel.basicConsume(queue, true, (_, _) -> {}, _ -> {});
        String name = b.get("queues/%2F/" + queue).at("/consumer_details/0/channel_details/connection_name").asString();
        String path = "connections/" + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");

        assertThat(b.get(path).path("shard").asString()).isEqualTo("c");
        assertThat(b.run(new ListResourcesCommand(), "connections", "--filter", name).out())
                .startsWith("SHARD").containsPattern("\nc +127");
        assertThat(b.send("DELETE", "/api/" + path, "").statusCode()).isEqualTo(204);
        eventually(() -> assertThat(channel.isOpen()).isFalse());
        assertThat(column(b.get("events?kind=connection_forced&count=1"), "shard")).containsExactly("c");
    }

    @Test
    void shouldNameShardThatBlocksProducer() throws Exception {
        fill("tight", 0, 1, 2);
        Channel producer = shards.channel("c");
        producer.basicPublish("", "tight", null, new byte[1]);

        eventually(() -> assertThat(b.run(new WhyBlockedCommand(), "tight").out())
                .containsPattern("Shard b:\n  queue tight in virtual host /: no producers blocked")
                .containsPattern("Shard c:\n  queue tight in virtual host /: 1 producer blocked"));
        eventually(() -> assertThat(b.run(new WhyBlockedCommand(), "--since", "1h").out())
                .contains("queue tight in virtual host / on shard c: blocked"));
        assertThat(b.get("queues/%2F/tight").path("state").asString()).isEqualTo("flow");
        assertThat(column(b.get("flow?vhost=%2F&name=tight").path("waiting"), "shard")).containsExactly("c");
        assertThat(
                b.send("POST", "/api/queues/%2F/tight/get?shard=c", "{\"ackmode\":\"ack_requeue_false\",\"count\":2}")
                        .body())
                .contains("c0", "c1");
        producer.waitForConfirmsOrDie(60_000);
    }

    @Test
    void shouldOperateOnMessagesOfAllPartitions(@TempDir Path directory) throws Exception {
        fill("source", 2, 0, 3);
        fill("target", 0, 0, 0);
        Path file = directory.resolve("export.jsonl");

        assertThat(b.run(new BrowseCommand(), "source").out()).containsSubsequence("a0", "a1", "c0", "c1", "c2");
        JsonNode messages = ShardOperator.json(b.send("POST", "/api/queues/%2F/source/browse", "{\"count\":4}"));
        assertThat(column(messages, "payload")).containsExactly("a0", "a1", "c0", "c1");
        assertThat(b.send("GET", "/api/queues/%2F/source/messages/" + messages.at("/3/id").asString() + "/body", "")
                .body()).isEqualTo("c1");
        assertThat(b.send("POST", "/api/queues/%2F/source/export", "{}").body().lines()).hasSize(5);
        assertThat(b.run(new ExportMessagesCommand(), "source", file.toString()).exitCode()).isZero();
        assertThat(Files.readAllLines(file)).hasSize(5);

        String ids = List.of(0, 2).stream().map(i -> messages.get(i).path("id").asString())
                .collect(Collectors.joining(","));
        assertThat(b.run(new MessageOperationCommand.Copy(), "source", "--to", "target", "--id", ids).exitCode())
                .isZero();
        Result unknown = b.run(new MessageOperationCommand.Copy(), "source", "--to", "target", "--id", ids + ",x-0-0");
        assertThat(unknown.exitCode()).isEqualTo(1);
        assertThat(unknown.err()).contains("2 messages copied", "1 skipped");
        assertThat(b.run(new MessageOperationCommand.Move(), "source", "--to", "target", "--count", "3"))
                .isEqualTo(new Result(0, "", "3 messages moved, 2 remaining\n"));
        assertThat(b.run(new ImportMessagesCommand(), "target", file.toString()).exitCode()).isZero();
        assertThat(partitions("source")).containsExactly("0", "0", "2");
        assertThat(partitions("target")).containsExactly("4", "5", "3");
        assertThat(column(a.get("operations/%2F"), "action")).containsSubsequence("move", "copy", "copy");
        assertThat(b.send("POST", "/api/queues/%2F/source/delete", "{\"selector\":\"(\"}").statusCode()).isEqualTo(400);
    }

    @Test
    void shouldMarkResultsAsPartialWhileShardIsDown(@TempDir Path directory) throws Exception {
        fill("partial", 1, 2, 4);
        fill("partial.target", 0, 0, 0);
        shards.stop("a");
        try {
            HttpResponse<String> list = b.send("GET", "/api/queues?name=partial", "");
            assertThat(list.headers().firstValue("SluiceMQ-Partial").orElseThrow()).startsWith("shard a: ");
            assertThat(column(ShardOperator.json(list), "messages")).containsExactly("6", "0");
            assertThat(b.run(new ListResourcesCommand(), "queues").err()).startsWith("Partial result, without shard a");
            assertThat(b.run(new ListResourcesCommand(), "shards").out()).containsPattern("\na +unavailable +yes")
                    .containsPattern("\nc +running .*not connected to a");
            assertThat(b.run(new WhyBlockedCommand()).out()).contains("Shard a is unavailable", "messages wait");
            assertThat(b.send("GET", "/metrics", "").body()).contains("sluicemq_shard_connected{shard=\"a\"} 0");
            assertThat(b.send("GET", "/health/ready", "").statusCode()).isEqualTo(200);
            assertThat(b.send("PUT", "/api/vhosts/new", "{}").body()).contains("catalog");
            assertThat(b.send("DELETE", "/api/connections/username/nobody", "").statusCode()).isEqualTo(503);
            assertThat(b.run(new ExportMessagesCommand(), "partial", directory.resolve("out").toString()).exitCode())
                    .isEqualTo(1);
            Result move = b.run(new MessageOperationCommand.Move(), "partial", "--to", "partial.target");
            assertThat(move.exitCode()).isEqualTo(1);
            assertThat(move.err()).contains("6 messages moved", "shard a");
        } finally {
            shards.start("a");
            awaitAnswers();
        }
        assertThat(partitions("partial")).containsExactly("1", "0", "0");
    }

    @Test
    void shouldChangeDefinitionsAtCatalogShard() throws Exception {
        assertThat(c.send("PUT", "/api/users/ann", "{\"password\":\"ann\",\"tags\":\"monitoring\"}").statusCode())
                .isEqualTo(201);

        assertThat(a.get("users/ann").path("name").asString()).isEqualTo("ann");
    }

    @Test
    void shouldShowShardsInConsole() throws Exception {
        fill("shown", 1, 2, 3);
        try (ConsoleBrowser browser = new ConsoleBrowser()) {
            browser.open(b.url() + "/#/queues/%2F/shown");
            browser.submit("name", "guest", "guest");
            browser.awaitText("arunning1");
            for (String page : List.of("Queue shown:flow", "All connections:connections",
                    "Blocking episodes:why", "a (catalog):shards")) {
                browser.open(b.url() + "/#/" + page.substring(page.indexOf(':') + 1));
                browser.awaitText(page.substring(0, page.indexOf(':')));
            }
            shards.stop("c");
            try {
                browser.awaitText("Partial result, without shard c");
            } finally {
                shards.start("c");
                awaitAnswers();
            }
        }
    }
}
