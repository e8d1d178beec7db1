package io.sluicemq.server.http;

import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.BrokerBarrier;
import io.sluicemq.testkit.MetricsAssertions;
import io.sluicemq.testkit.OpenApiValidator;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Sends HTTP requests to a broker, as guest by default, and checks each response against the OpenAPI document. */
final class HttpTestClient implements AutoCloseable {

    private static final JsonMapper JSON = JsonMapper.builder().build();

    /** Comes from a broker of its own, so that the request for it does not show in a test's broker. */
    static final OpenApiValidator API = validator();

    private static OpenApiValidator validator() {
        try (InternalBroker broker = InternalBroker.builder().port(0).httpPort(0).start()) {
            return OpenApiValidator.fetch(broker.httpUri().orElseThrow(), "guest", "guest");
        }
    }

    private final HttpClient client = HttpClient.newBuilder().connectTimeout(TestDeadline.DURATION).build();
    private final InternalBroker broker;
    private final String base;
    private String user = "guest";
    private String password = "guest";

    HttpTestClient(InternalBroker broker) {
        this.broker = broker;
        this.base = broker.httpUri().orElseThrow();
    }

    HttpTestClient as(String name, String secret) {
        user = name;
        password = secret;
        return this;
    }

    record Response(int status, HttpResponse<String> http) {

        JsonNode json() {
            return JSON.readTree(http.body());
        }

        String header(String name) {
            return http.headers().firstValue(name).orElse(null);
        }

        String reason() {
            return json().path("reason").asString();
        }
    }

    static String encoded(String name) {
        return URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    Response get(String path) {
        return send("GET", path, null);
    }

    /** See {@link MetricsAssertions#awaitMetrics}. */
    PrometheusScrape awaitMetrics(Consumer<PrometheusScrape> assertion) {
        return PrometheusScrape.of(MetricsAssertions.awaitMetrics(path -> {
            BrokerBarrier.await(broker);
            return get(path).http().body();
        },
                text -> assertion.accept(PrometheusScrape.of(text))));
    }

    Response put(String path, String json) {
        return send("PUT", path, json);
    }

    Response post(String path, String json) {
        return send("POST", path, json);
    }

    Response delete(String path) {
        return send("DELETE", path, null);
    }

    Response send(String method, String path, String json, String... headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + path))
                .timeout(TestDeadline.DURATION)
                .method(method, json == null
                        ? HttpRequest.BodyPublishers.noBody()
                        : HttpRequest.BodyPublishers.ofString(json));
        if (user != null) {
            request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(
                    (user + ":" + password).getBytes(StandardCharsets.UTF_8)));
        }
        if (json != null) {
            request.header("Content-Type", "application/json");
        }
        for (int i = 0; i < headers.length; i += 2) {
            request.setHeader(headers[i], headers[i + 1]);
        }
        try {
            HttpResponse<String> response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
            return new Response(response.statusCode(), API.check(response));
        } catch (IOException e) {
            throw new AssertionError(method + " " + path + " got no response", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError(e);
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
