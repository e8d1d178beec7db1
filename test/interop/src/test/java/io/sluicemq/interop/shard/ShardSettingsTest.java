package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.admin.ClusterAdmin;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardUnavailableException;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDirectory;
import io.sluicemq.api.users.UserView;
import io.sluicemq.cli.admin.ShardCommand;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.testkit.TestCertificates;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The catalog's users, virtual hosts and settings are in effect on all shards. */
@Tag("full")
class ShardSettingsTest {

    private static final PermissionPatterns ALL = new PermissionPatterns(List.of("#"), List.of("#"), List.of("#"));
    private static final UserChange PASSWORD = new UserChange(Optional.of("secret"), null, null);
    private static final String ADMIN = "users: [{name: admin, password: admin, role: administrator}]\n";

    /** The first login on each shard hashes the password. */
    private static final String SLOW_LOGINS = "limits: {handshake-timeout: 60s}\n";

    @TempDir
    Path directory;

    private ShardedBrokers shards;

    @AfterEach
    void close() throws Exception {
        shards.close();
    }

    private boolean canConnect(String shard, String user, String password, String virtualHost) throws Exception {
        try {
            shards.channel(shard, user, password, virtualHost).getConnection().close();
            return true;
        } catch (IOException refused) {
            return false;
        }
    }

    private int http(String shard, String method, String path) throws Exception {
        String login = Base64.getEncoder().encodeToString("admin:admin".getBytes(StandardCharsets.UTF_8));
        try (HttpClient client = HttpClient.newHttpClient()) {
            return client.send(
                    HttpRequest.newBuilder(URI.create(shards.broker(shard).httpUri().orElseThrow() + path))
                            .header("Authorization", "Basic " + login)
                            .header("Content-Type", "application/json")
                            .method(method, HttpRequest.BodyPublishers.ofString(method.equals("PUT") ? "{}" : ""))
                            .build(),
                    HttpResponse.BodyHandlers.discarding()).statusCode();
        }
    }

    @Test
    void shouldApplyChangesEverywhereAndKeepThemWhileTheCatalogIsDown() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b", "c");
        shards.yaml = SLOW_LOGINS;
        shards.launch("c", shards.config("c"));
        shards.launch("b", shards.config("b"));
        shards.launch("a", shards.config("a") + ADMIN + "http: {enabled: true, port: 0}\n");
        shards.awaitConnected();
        assertThat(canConnect("b", "admin", "admin", "/")).isTrue();
        assertThat(canConnect("b", "guest", "guest", "/")).isFalse();

        UserDirectory users = shards.broker("a").users();
        shards.reload("b", shards.config("b") + "virtual-hosts: [/, sales]\n");
        assertThat(canConnect("a", "admin", "admin", "sales")).as("b's file does not remove the users").isTrue();
        assertThat(http("a", "PUT", "/api/vhosts/old")).isEqualTo(201);
        users.put("ann", PASSWORD, "test");
        users.grant("ann", "/", ALL, "test");
        Channel ann = shards.channel("b", "ann", "secret", "/");
        Channel old = shards.channel("c", "admin", "admin", "old");
        old.queueDeclare("q", true, false, false, null);
        old.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[1]);
        old.waitForConfirmsOrDie(TestDeadline.MILLIS);

        assertThat(shards.admin("a").view().placements().get("old").shard()).isEqualTo("c");
        users.grant("ann", "sales", ALL, "test");
        users.put("bob", PASSWORD, "test");
        users.grant("bob", "sales", ALL, "test");
        assertThat(canConnect("c", "bob", "secret", "sales")).isTrue();
        shards.stop("c");
        assertThatThrownBy(() -> users.remove("bob", "test")).hasMessageContainingAll("is committed", "shard c");
        assertThatThrownBy(() -> users.revoke("ann", "/", "test")).hasMessageContainingAll("is committed", "shard c");
        eventually(() -> assertThat(ann.isOpen()).isFalse());
        assertThat(http("a", "DELETE", "/api/vhosts/old")).as("committed, but c has not deleted it").isEqualTo(503);
        assertThat(http("a", "PUT", "/api/vhosts/old")).as("c may still serve it").isEqualTo(409);
        assertThat(http("a", "PUT", "/api/vhosts/new")).as("does not concern c").isEqualTo(201);

        shards.stop("a");
        assertThatThrownBy(() -> shards.broker("b").users().remove("ann", "test"))
                .isInstanceOf(ShardUnavailableException.class)
                .hasMessageContaining("the catalog on shard a is unavailable");
        String edited = shards.config("b") + "virtual-hosts: [/, sales, more]\n";
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() -> shards.reload("b", edited)).hasMessageContaining("shard a is unavailable");
        }

        shards.start("c"); // catches up from b
        assertThat(shards.broker("c").users().find("bob")).isEmpty();
        shards.restart("c");
        assertThatThrownBy(() -> shards.channel("c", "bob", "secret", "sales"))
                .isInstanceOf(AuthenticationFailureException.class);
        assertThat(shards.catalog("c").state().copies()).isEmpty();
        shards.channel("c", "ann", "secret", "sales").queueDeclare("q", true, false, false, null);

        shards.admin("c").recoverCatalog(false);
        shards.reload("c");
        assertThat(canConnect("c", "admin", "admin", "sales")).as("the catalog shard's file has neither key").isTrue();
        assertThat(canConnect("c", "ann", "secret", "sales")).isTrue();
    }

    @Test
    void shouldLimitAVirtualHostWithoutTheCatalogAndMoveItWithItsLimits() throws Exception {
        shards = ShardedBrokers.start(directory, ShardOperator.YAML + SLOW_LOGINS, "a", "b", "c");
        ShardOperator operator = new ShardOperator(shards, "c", "guest");
        String policy = "{\"pattern\": \"\", \"definition\": {\"max-length\": 7}}";
        assertThat(operator.send("PUT", "/api/policies/other/old", policy).statusCode()).isEqualTo(201);
        shards.stop("a");

        assertThat(operator.send("PUT", "/api/vhost-limits/other/max-queues", "{\"value\": 1}").statusCode())
                .isEqualTo(204);
        assertThat(operator.send("PUT", "/api/operator-policies/other/short", policy).statusCode()).isEqualTo(201);
        assertThat(operator.send("DELETE", "/api/policies/other/old", "").statusCode()).isEqualTo(204);
        assertThat(operator.get("vhost-limits/other").at("/0/value/max-queues").asInt()).isEqualTo(1);
        assertThat(operator.send("PUT", "/api/queues/other/q", "{\"durable\": true}").statusCode()).isEqualTo(201);
        assertThat(operator.send("PUT", "/api/queues/other/second", "{}").body()).contains("limit");
        HttpResponse<String> limited = operator.send("PUT", "/api/address-settings/q", "{\"max-size-messages\": 3}");
        assertThat(limited.statusCode()).isEqualTo(204);
        assertThat(limited.headers().firstValue("SluiceMQ-Partial").orElseThrow()).contains("shard a");
        assertThat(operator.get("queues/other/q").at("/limits/max_messages").asInt()).isEqualTo(3);

        shards.stop("b");
        eventually(() -> assertThat(operator.send("GET", "/health/ready", "").body()).contains("shards-unreachable"));
        shards.start("b");
        shards.start("a");
        assertThat(operator.run(new ShardCommand(), "move", "other", "c").exitCode()).isZero();
        shards.stop("b");

        assertThat(operator.send("PUT", "/api/queues/other/second", "{}").body()).contains("limit");
        assertThat(operator.get("queues/other/q").path("operator_policy").asString()).isEqualTo("short");
        assertThat(operator.get("policies/other")).isEmpty();
        assertThat(new ShardOperator(shards, "a", "guest").get("address-settings")).hasSize(1);
    }

    @Test
    void shouldDeleteTheUsersThatWereDeletedFromTheFilesOfAStoppedShard() throws Exception {
        shards = ShardedBrokers.start(directory, ShardOperator.YAML, "a", "b");
        Path file = shards.data("b").resolve("users.yaml");
        shards.broker("a").users().put("ann", new UserChange(null, null, null), "test");
        String withoutBob = Files.readString(file);
        shards.broker("a").users().put("bob", new UserChange(null, null, null), "test");
        shards.stop("b");
        assertThatThrownBy(() -> shards.broker("a").users().put("eve", new UserChange(null, null, null), "test"))
                .hasMessageContaining("is committed");

        Files.writeString(file, withoutBob);
        shards.launch("b", shards.config("b").replaceAll(".*name: tenant.*\n", ""));

        assertThat(shards.broker("b").users().list()).extracting(UserView::name).doesNotContain("bob", "tenant");
        for (String name : shards.members) {
            eventually(() -> assertThat(shards.broker(name).users().list()).extracting(UserView::name)
                    .containsExactly("ann", "eve", "guest"));
        }
    }

    @Test
    void shouldExemptTheReservedUserFromLimitsAndLockOuts() throws Exception {
        shards = ShardedBrokers.start(directory, """
                virtual-hosts: [/, small]
                virtual-host-limits: [{name: small, max-connections: 1}]
                limits: {max-login-failures: 1}
                """, "a", "b");
        UserDirectory users = shards.broker("a").users();
        assertThatThrownBy(() -> users.put(ShardNetwork.USER, PASSWORD, "test"))
                .isInstanceOf(UserChangeException.class);
        assertThat(users.list()).extracting(UserView::name).containsExactly("guest");

        shards.channel("b", "guest", "guest", "small");
        assertThat(canConnect("b", "guest", "guest", "small")).isFalse();
        for (int attempt = 0; attempt < 3; attempt++) {
            assertThatThrownBy(() -> shards.channel("b", ShardNetwork.USER, "wrong", "/"))
                    .isInstanceOf(AuthenticationFailureException.class);
        }
        assertThat(canConnect("b", ShardNetwork.USER, ShardedBrokers.SECRET, "small")).isTrue();
    }

    @Test
    void shouldConnectOverTls() throws Exception {
        TestCertificates certificates = TestCertificates.in(Files.createDirectory(directory.resolve("tls")));
        shards = new ShardedBrokers(directory, "a", "b");
        shards.yaml = "listeners: {amqp: {tls: {certificate: '%s', key: '%s'}}}\n"
                .formatted(certificates.certificate("server"), certificates.key("server"));
        String trust = "tls: {ca: '" + certificates.certificate("ca") + "'}, members:";
        shards.launch("b", shards.config("b").replace("amqp://", "amqps://"));
        shards.launch("a", shards.config("a").replace("amqp://", "amqps://"));
        eventually(() -> assertThat(shards.network("a").unavailable("b")).containsIgnoringCase("certificate"));

        assertThat(shards.reload("a", shards.config("a").replace("amqp://", "amqps://").replace("members:", trust))
                .applied()).containsExactly("shards.tls");
        shards.awaitConnected();
    }

    /** Shard a reaches the cluster only at node b, which later becomes a follower. */
    @Test
    void shouldReplicateToAndFromACluster() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b");
        shards.yaml = ADMIN + SLOW_LOGINS;
        List<String> nodes = List.of("b", "b2", "b3");
        String config = shards.config("b") + shards.clusterSection("NODE", nodes);
        for (String node : nodes) {
            shards.launch(node, config.replace("NODE", node));
        }
        cluster("b").init();
        shards.launch("a", shards.config("a"));
        eventually(() -> assertThat(shards.network("a").unavailable("b")).isNull());
        eventually(() -> assertThat(shards.admin("a").view().refusal("/")).isNull());
        shards.broker("a").users().put("ann", PASSWORD, "test");
        eventually(() -> assertThat(shards.broker("b3").users().find("ann")).isPresent());

        cluster("b").transfer("b2");
        eventually(() -> assertThat(shards.broker("b2").shards().map(each -> each.unavailable("a") == null))
                .contains(true));
        eventually(() -> assertThat(shards.network("a").unavailable("b")).isNull());
        eventually(() -> assertThat(cluster("b3").status().leader()).isEqualTo("b2"));
        shards.reload("b3", config.replace("NODE", "b3") + "virtual-hosts: [/, sales]\n");
        assertThat(canConnect("a", "admin", "admin", "sales")).isTrue();
        assertThat(canConnect("b3", "admin", "admin", "sales")).isTrue();

        shards.admin("a").transferCatalog("b");
        shards.broker("b2").users().remove("ann", "test");
        assertThat(shards.broker("a").users().find("ann")).isEmpty();

        shards.broker("a").stop();
        cluster("b2").transfer("b3");
        eventually(() -> assertThat(shards.broker("b3").shardAdmin().map(each -> each.view().refusal("sales") == null))
                .as("a failover needs no other shard").contains(true));
    }

    @Test
    @Tag("extended")
    void shouldMakeAnExistingClusterTheCatalogShardAndSurviveTheLossOfItsLeader() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b");
        shards.yaml = ADMIN + SLOW_LOGINS + "http: {enabled: true, port: 0}\n";
        List<String> nodes = List.of("a", "a2", "a3");
        String cluster = shards.clusterSection("NODE", nodes);
        for (String node : nodes) {
            shards.launch(node, shards.yaml + cluster.replace("NODE", node));
        }
        cluster("a").init();
        eventually(() -> assertThat(http("a", "PUT", "/api/queues/%2F/kept")).isBetween(201, 204));
        UnaryOperator<String> config = name -> shards.config(name)
                .replace(shards.url("a"), nodes.stream().map(shards::url).collect(Collectors.joining("', '")));
        nodes.forEach(node -> shards.broker(node).stop());
        for (String node : nodes) {
            shards.launch(node, config.apply("a") + cluster.replace("NODE", node));
        }
        eventually(() -> assertThat(http("a", "GET", "/api/shards")).isEqualTo(200));
        for (String node : nodes) {
            assertThat(http(node, "GET", "/health/ready")).as("%s before b has started", node).isEqualTo(503);
        }

        shards.launch("b", config.apply("b"));
        nodes.forEach(node -> eventually(() -> assertThat(http(node, "GET", "/health/ready")).isEqualTo(200)));
        assertThat(http("a2", "PUT", "/api/vhosts/before")).isEqualTo(201);
        shards.broker(cluster("a").status().leader()).stop();

        eventually(() -> assertThat(http("b", "PUT", "/api/vhosts/after")).isBetween(201, 204));
        assertThat(shards.admin("b").view().placements()).containsOnlyKeys("/", "before", "after");
        shards.channel("b", "admin", "admin", "/").queueDeclarePassive("kept");
    }

    private ClusterAdmin cluster(String node) {
        return shards.broker(node).cluster().orElseThrow();
    }
}
