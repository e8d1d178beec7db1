package io.sluicemq.interop.link;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.bridge.BridgeStatus;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** RabbitMQ's parameters API, with the bodies that Terraform's provider sends. */
@Tag("full")
class LinkParametersTest extends LinkedBrokers {

    private static final String HTTP = "http: {enabled: true, port: 0}";

    private static String call(Node node, String method, String path, String body, int status) throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            var response = http.send(
                    HttpRequest
                            .newBuilder(
                                    URI.create(node.broker.httpUri().orElseThrow().toString()).resolve("/api/" + path))
                            .header("Authorization",
                                    "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(UTF_8)))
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
        for (String path : List.of("parameters", "parameters/shovel", "parameters/shovel/%2F/in", "definitions")) {
            assertThat(call(node, "GET", path, "", 200)).contains(hidden).doesNotContain(uri);
        }
        call(node, "DELETE", "parameters/shovel/%2F/in", "", 204);
        call(node, "GET", "parameters/shovel/%2F/in", "", 404);
        assertThat(node.broker.links()).extracting(BridgeStatus::name).containsExactly("shovel:/:out");
    }
}
