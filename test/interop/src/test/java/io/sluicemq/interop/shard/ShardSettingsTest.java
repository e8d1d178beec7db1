package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.admin.ClusterAdmin;
import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDirectory;
import io.sluicemq.api.users.UserView;
import io.sluicemq.testkit.TestCertificates;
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
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The owner's users, virtual hosts and settings are in effect on all shards. */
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
    void shouldApplyChangesEverywhereAndKeepThemWhileTheOwnerIsDown() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b", "c");
        shards.yaml = SLOW_LOGINS;
        shards.launch("c", shards.config("c"));
        shards.launch("b", shards.config("b"));
        shards.launch("a", shards.config("a") + ADMIN + "http: {enabled: true, port: 0}\n");
        shards.awaitConnected();
        assertThat(canConnect("b", "admin", "admin", "/")).isTrue();
        assertThat(canConnect("b", "guest", "guest", "/")).isFalse();

        UserDirectory users = shards.broker("a").users();
        assertThat(http("a", "PUT", "/api/vhosts/old")).isEqualTo(201);
        users.put("ann", PASSWORD, "test");
        users.grant("ann", "/", ALL, "test");
        Channel ann = shards.channel("b", "ann", "secret", "/");
        Channel old = shards.channel("c", "admin", "admin", "old");
        old.queueDeclare("q", true, false, false, null);
        old.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[1]);
        old.waitForConfirmsOrDie(30_000);

        shards.stop("c");
        users.revoke("ann", "/", "test");
        eventually(() -> assertThat(ann.isOpen()).isFalse());
        assertThat(http("a", "DELETE", "/api/vhosts/old")).isEqualTo(204);
        shards.reload("b", shards.config("b") + "virtual-hosts: [/, sales]\n");
        users.grant("ann", "sales", ALL, "test");
        assertThat(canConnect("a", "admin", "admin", "sales")).as("b's file does not remove the users").isTrue();

        shards.stop("a");
        assertThatThrownBy(() -> shards.broker("b").users().remove("ann", "test"))
                .isInstanceOf(ClusterUnavailableException.class)
                .hasMessageContainingAll("owner, shard a", "unavailable");
        String edited = shards.config("b") + "virtual-hosts: [/, sales, more]\n";
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() -> shards.reload("b", edited)).hasMessageContaining("shard a is unavailable");
        }

        shards.start("c"); // catches up from b
        shards.stop("b");
        shards.restart("c");
        assertThatThrownBy(() -> shards.channel("c", "ann", "secret", "sales"))
                .as("c has the new virtual host and permission, but only the owner has its queues and bindings")
                .hasStackTraceContaining("has not yet received the definitions of virtual host 'sales'");
        assertThat(canConnect("c", "ann", "secret", "/")).isFalse();
        assertThat(canConnect("c", "admin", "admin", "old")).isFalse();

        shards.broker("c").shardMembership().orElseThrow().forget("a");
        shards.reload("c");
        assertThat(canConnect("c", "admin", "admin", "sales")).as("the new owner's file has neither key").isTrue();
        assertThat(canConnect("c", "ann", "secret", "sales")).isTrue();
    }

    @Test
    void shouldNotDiscardTheMessagesOfAVirtualHostThatTheOwnerLacks() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b");
        shards.launch("b", "virtual-hosts: [/, own]\n");
        Channel channel = shards.channel("b", "guest", "guest", "own");
        channel.queueDeclare("q", true, false, false, null);
        channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[1]);
        channel.waitForConfirmsOrDie(30_000);
        shards.stop("b");

        shards.launch("b", shards.config("b") + "virtual-hosts: [/, own]\n");
        shards.launch("a", shards.config("a"));
        eventually(() -> assertThat(shards.network("a").unavailable("b")).contains("messages in vhost 'own'"));
        shards.reload("a", shards.config("a") + "virtual-hosts: [/, own]\n");
        shards.awaitConnected();
        assertThat(shards.channel("b", "guest", "guest", "own").basicGet("q", true)).isNotNull();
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
    void shouldCarryTopicsWhenClientsHaveUsedUpTheQueues() throws Exception {
        shards = ShardedBrokers.start(directory, "virtual-host-limits: [{name: /, max-queues: 8}]\n", "a", "b");
        Channel subscriber = shards.channel("b");
        String queue = subscriber.queueDeclare().getQueue();
        subscriber.queueBind(queue, "amq.topic", "news");
        subscriber.queueDeclare("filler", true, false, false, null);
        shards.reload("a", shards.config("a").replace("max-queues: 8", "max-queues: 1"));
        shards.stop("a");
        shards.launch("a", shards.config("a")); // a restart keeps the stored limit
        Channel producer = shards.channel("a");

        eventually(() -> {
            producer.basicPublish("amq.topic", "news", null, new byte[0]);
            assertThat(subscriber.messageCount(queue)).isPositive();
        });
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
        String addresses = nodes.stream()
                .map(node -> "%s: {host: 127.0.0.1, port: %d, transfer-port: %d, forward-port: %d}".formatted(
                        node, shards.port(node + " raft"), shards.port(node + " transfer"),
                        shards.port(node + " forward")))
                .collect(Collectors.joining(", "));
        String config =
                shards.config("b") + "cluster: {election-timeout: 3s, node: NODE, nodes: {" + addresses + "}}\n";
        for (String node : nodes) {
            shards.launch(node, config.replace("NODE", node));
        }
        cluster("b").init();
        shards.launch("a", shards.config("a"));
        eventually(() -> assertThat(shards.network("a").unavailable("b")).isNull());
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

        shards.broker("a").shardMembership().orElseThrow().setOwner("b");
        shards.broker("b2").users().remove("ann", "test");
        assertThat(shards.broker("a").users().find("ann")).isEmpty();
    }

    private ClusterAdmin cluster(String node) {
        return shards.broker(node).cluster().orElseThrow();
    }
}
