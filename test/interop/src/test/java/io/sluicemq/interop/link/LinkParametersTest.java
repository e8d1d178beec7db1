package io.sluicemq.interop.link;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import io.sluicemq.api.bridge.BridgeStatus;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** RabbitMQ's parameters API, with the bodies that Terraform's provider sends. */
@Tag("full")
class LinkParametersTest extends LinkedBrokers {

    private static final String HTTP = """
            http: {enabled: true, port: 0}
            users: [{name: guest, password: guest, role: administrator}, {name: ann, password: ann, role: administrator}]
            """;

    private static String call(Node node, String method, String path, String body, int status) throws Exception {
        return call("guest", node, method, path, body, status);
    }

    private static String call(String user, Node node, String method, String path, String body, int status)
            throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            var response = http.send(
                    HttpRequest
                            .newBuilder(
                                    URI.create(node.broker.httpUri().orElseThrow().toString()).resolve("/api/" + path))
                            .header("Authorization",
                                    "Basic " + Base64.getEncoder().encodeToString((user + ":" + user).getBytes(UTF_8)))
                            .header("Content-Type", "application/json")
                            .method(method, HttpRequest.BodyPublishers.ofString(body.replace('\'', '"'))).build(),
                    HttpResponse.BodyHandlers.ofString());
            assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
            return response.body();
        }
    }

    @Test
    void shouldRunShovelsAcrossARestart() throws Exception {
        Node other = start("other", "").declare("from", "to");
        Node first = start("a", HTTP);
        String uri = "amqp://guest:guest@127.0.0.1:" + other.port();
        String shovel =
                """
                {'value': {'src-uri': ['%s'], 'src-queue': '%s', 'dest-uri': ['%s'], 'dest-queue': '%s', 'ack-mode': 'on-confirm',
                 'src-protocol': 'amqp091', 'dest-protocol': 'amqp091', 'reconnect-delay': 1, 'src-delete-after': 'never'}}""";
        call(first, "PUT", "parameters/shovel/%2F/in", shovel.formatted(uri, "from", "amqp://", "in"), 201);
        call(first, "PUT", "parameters/shovel/%2F/out", shovel.formatted("amqp://", "out", uri, "to"), 201);
        assertThat(call(first, "PUT", "parameters/shovel/%2F/bad", shovel.formatted(uri, "a", uri, "b"), 400))
                .contains("without a host").doesNotContain("guest");
        String hidden = uri.replace(":guest@", ":****@");
        call(first, "PUT", "parameters/shovel/%2F/in", shovel.formatted(hidden, "from", "amqp://", "in"), 204);
        assertThat(call(first, "PUT", "parameters/shovel/%2F/in",
                shovel.formatted(hidden + "/other", "from", "amqp://", "in"), 400)).contains("with the password");
        first.broker.stop();
        Node node = start("a", HTTP);

        other.publish("from", 0, 50);
        node.publish("out", 0, 50);

        node.awaitReady("in", 50);
        other.awaitReady("to", 50);
        for (String path : List.of("parameters", "parameters/shovel", "definitions")) {
            assertThat(call(node, "GET", path, "", 200)).contains(hidden).doesNotContain(uri);
        }
        assertThat(call(node, "GET", "parameters/shovel/%2F/in", "", 200)).contains(uri);
        assertThat(call("ann", node, "GET", "parameters/shovel/%2F/in", "", 200)).contains(hidden).doesNotContain(uri);
        call("ann", node, "PUT", "parameters/shovel/%2F/in", shovel.formatted(hidden, "from", "amqp://", "in"), 204);
        assertThat(call("ann", node, "GET", "parameters/shovel/%2F/in", "", 200)).contains(hidden).doesNotContain(uri);
        eventually(() -> assertThat(call(node, "GET", "shovels", "", 200)).containsSubsequence("\"in\"", "running",
                "\"out\"", "running"));
        call(node, "DELETE", "parameters/shovel/%2F/in", "", 204);
        call(node, "GET", "parameters/shovel/%2F/in", "", 404);
        assertThat(node.broker.links()).extracting(BridgeStatus::name).containsExactly("shovel:/:out");
    }

    @Test
    void shouldFederateWhatAPolicySelects() throws Exception {
        Node other = start("other", "").declare("jobs", "local");
        Node node = start("a", HTTP);
        call(node, "PUT", "parameters/federation-upstream/%2F/up", """
                {'component': 'federation-upstream', 'vhost': '/', 'name': 'up', 'value': {'uri': ['amqp://127.0.0.1:%d'],
                 'expires': 3600000, 'message-ttl': 0, 'max-hops': 1, 'trust-user-id': false, 'exchange': '', 'queue': ''}}
                """.formatted(other.port()), 201);
        call(node, "PUT", "policies/%2F/p", "{'pattern': '^(jobs|amq)', 'definition': {'federation-upstream': 'up'}}",
                201);
        node.declare("jobs", "local");
        node.channel.queueBind("local", "amq.topic", "eu.#");
        node.channel.queueBind("local", "amq.fanout", "");
        Subscriber events = node.consume("local", 10, true);
        Subscriber jobs = node.consume("jobs", 10, true);
        eventually(() -> assertThat(node.status().links()).hasSize(3).allMatch(link -> link.credit() > 0));

        other.publish("jobs", 0, 20);
        other.channel.basicPublish("amq.topic", "eu.orders", null, Node.body(0));
        events.awaitInOrder(1);
        other.channel.basicPublish("amq.fanout", "", null, Node.body(1));

        events.awaitInOrder(2);
        jobs.awaitInOrder(20);
        assertThat(call(node, "GET", "federation-links/%2F", "", 200).replace('"', '\''))
                .doesNotContain("error", "local")
                .contains("'upstream':'up'", "'status':'running'", "'queue':'jobs'", "'exchange':'amq.topic'");

        call(node, "DELETE", "policies/%2F/p", "", 204);
        eventually(() -> assertThat(other.channel.consumerCount("jobs")).isZero());
        eventually(() -> assertThat(call(node, "GET", "federation-links", "", 200)).isEqualToIgnoringWhitespace("[]"));
        other.broker.stop();
        eventually(() -> assertThat(call(node, "GET", "federation-links", "", 200)).contains("error"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldApplyTheOptionsOfAnUpstream(boolean trust) throws Exception {
        Node other = start("other", "");
        Node node = start("a", HTTP).declare("q");
        call(node, "PUT", "policies/%2F/p", "{'pattern': '^audit', 'definition': {'federation-upstream-set': 'all'}}",
                201);
        call(node, "PUT", "parameters/federation-upstream/%2F/up",
                "{'value': {'uri': 'amqp://127.0.0.1:%d', 'exchange': 'amq.direct', 'max-hops': 2, 'trust-user-id': %b}}"
                        .formatted(other.port(), trust),
                201);
        node.channel.exchangeDeclare("audit", "direct");
        node.channel.queueBind("q", "audit", "key");
        eventually(() -> assertThat(node.status().links()).anyMatch(link -> link.credit() > 0));

        for (int hops : List.of(2, 1)) {
            other.channel.basicPublish("amq.direct", "key", new AMQP.BasicProperties.Builder().userId("guest")
                    .headers(Map.of("x-received-from", Collections.nCopies(hops, Map.of()))).build(), Node.body(hops));
        }

        node.awaitReady("q", 1);
        var received = node.channel.basicGet("q", true);
        assertThat(received.getBody()).isEqualTo(Node.body(1));
        assertThat(received.getEnvelope().getExchange()).isEqualTo("audit");
        assertThat(received.getProps().getUserId()).isEqualTo(trust ? "guest" : null);
    }
}
