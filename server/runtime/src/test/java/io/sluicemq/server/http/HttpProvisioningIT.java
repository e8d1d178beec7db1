package io.sluicemq.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestDeadline;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Requests of RabbitMQ's provisioning tools, and the isolation of the tenants that they create. */
@Tag("full")
class HttpProvisioningIT {

    @TempDir
    static Path dir;

    private static InternalBroker broker;
    private static HttpTestClient admin;

    @BeforeAll
    static void start() {
        broker = InternalBroker.builder().port(0).httpPort(0).data(dir).virtualHosts("/", "shop")
                .user("root", "secret").role("root", AdminRole.ADMINISTRATOR)
                .user("tenant", "secret", Set.of("shop")).role("tenant", AdminRole.MONITOR)
                .start();
        admin = new HttpTestClient(broker).as("root", "secret");
    }

    @AfterAll
    static void stop() {
        admin.close();
        broker.close();
    }

    private static int put(String path, String json) {
        return admin.put("/api/" + path, json.replace('\'', '"')).status();
    }

    private static Connection connect(String user, String password) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(broker.amqpUri());
        factory.setUsername(user);
        factory.setPassword(password);
        factory.setHandshakeTimeout(TestDeadline.MILLIS);
        return factory.newConnection();
    }

    /** The hash is the example for "test12" in RabbitMQ's password guide. */
    @Test
    void shouldReplaceAnImportedHashAtTheFirstLogin() throws Exception {
        String hash = "kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR";
        String body = "{'tags':'monitoring','password_hash':'" + hash + "'";
        assertThat(put("users/old", body + ",'hashing_algorithm':'rabbit_password_hashing_sha512'}")).isEqualTo(400);
        assertThat(put("users/old", body + ",'password':'other'}")).isEqualTo(400);
        assertThat(put("users/old", body + "}")).isEqualTo(201);
        put("permissions/%2F/old", "{'configure':'','write':'','read':''}");
        try (HttpTestClient user = new HttpTestClient(broker)) {
            assertThat(user.as("old", "wrong").get("/api/whoami").status()).isEqualTo(401);
            assertThat(dir.resolve("users.yaml")).content().contains(hash);
            connect("old", "test12").close();
            assertThat(dir.resolve("users.yaml")).content().doesNotContain(hash).contains("password-sha-512");
            assertThat(user.as("old", "test12").get("/api/whoami").status()).isEqualTo(200);
        }
    }

    @Test
    void shouldReadBackTagsPermissionsAndQueueTypes() {
        put("users/app", "{'password_hash':'','tags':['management','team-a']}");
        put("permissions/%2F/app", "{'configure':'','write':'^$','read':'.*'}");
        put("queues/%2F/safe", "{'arguments':{'x-queue-type':'quorum'}}");
        assertThat(admin.get("/api/users/app").json().path("tags")).map(JsonNode::asString)
                .containsExactly("management", "team-a");
        assertThat(admin.get("/api/permissions/%2F/app").json()).map(JsonNode::asString)
                .containsExactly("app", "/", "", "^$", ".*");
        assertThat(admin.get("/api/queues/%2F/safe").json().path("type").asString()).isEqualTo("quorum");
    }

    /** The Terraform provider decodes the last segment of the location and searches the list for it. */
    @Test
    void shouldLocateBindings() {
        put("queues/%2F/bound", "{}");
        String parent = "/api/bindings/%2F/e/amq.topic/q/";
        Map.of("a.#", "a.%23", "*.b", "%2A.b", "a b+c", "a+b%2Bc", "~/%", "%7E%2F%25", "", "~").forEach((key, id) -> {
            String location = admin.post(parent + "bound", "{\"routing_key\":\"" + key + "\"}").header("Location");
            assertThat(URLDecoder.decode(location, StandardCharsets.UTF_8)).isEqualTo("bound/" + id);
            assertThat(admin.get(parent + location).json().path("properties_key").asString()).isEqualTo(id);
            assertThat(admin.delete(parent + location).status()).isEqualTo(204);
        });
    }

    @Test
    void shouldRevealNothingOfAnotherTenantOnAnyRoute() throws Exception {
        put("queues/shop/own", "{}");
        put("queues/%2F/classified", "{}");
        assertThat(put("address-settings/classified", "{'max-size-messages':5}")).isEqualTo(204);
        try (Connection other = connect("root", "secret");
                HttpTestClient tenant = new HttpTestClient(broker).as("tenant", "secret")) {
            var channel = other.createChannel();
            channel.confirmSelect();
            channel.basicPublish("", "classified", null, new byte[1]);
            channel.waitForConfirmsOrDie();
            JsonNode overview = tenant.get("/api/overview").json();
            overview.path("counters").forEachEntry(
                    (name, value) -> assertThat(value.asLong()).as(name).isEqualTo(name.equals("queues") ? 1 : 0));
            assertThat(overview.at("/object_totals/queues").asLong()).isOne();
            assertThat(overview.at("/message_stats/publish").asLong()).isZero();
            assertThat(overview.at("/memory/message_bytes").asLong()).isZero();
            for (String route : admin.get("/api/openapi.json").json().path("paths").propertyNames()) {
                if (route.startsWith("/api/")) {
                    String path = route.replace("{vhost}", "%2F").replaceAll("\\{\\w+}", "classified");
                    HttpTestClient.Response response = tenant.get(path);
                    assertThat(response.status() == 200 ? response.http().body() : "").as(path)
                            .doesNotContain("classified", "\"vhost\":\"/\"");
                }
            }
        }
    }

    /** The Terraform provider compares what it reads with what it has written. */
    @Test
    void shouldReturnPermissionsAsTheyWereWritten() {
        put("users/managed", "{'tags':'','password':''}");
        for (String regex : List.of("", ".*", "^.*$", "^$", "^(orders|amq[.]gen).*", "^{username}-", "regex:a", "#")) {
            put("permissions/shop/managed", "{'configure':'%1$s','write':'%1$s','read':'%1$s'}".formatted(regex));

            var stored = admin.get("/api/permissions/shop/managed").json();

            assertThat(List.of("configure", "write", "read")).map(field -> stored.path(field).asString())
                    .containsOnly(regex);
        }
        admin.delete("/api/users/managed");
    }
}
