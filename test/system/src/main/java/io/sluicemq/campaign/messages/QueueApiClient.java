package io.sluicemq.campaign.messages;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Calls the HTTP API of the default virtual host's queues as {@code guest}. An error response is an exception. */
public final class QueueApiClient implements AutoCloseable {

    private static final JsonMapper JSON = new JsonMapper();

    private final HttpClient http = HttpClient.newHttpClient();
    private final URI base;

    public QueueApiClient(URI base) {
        this.base = base;
    }

    /** @param path starts with the name of the queue */
    public byte[] send(String method, String path, byte[] body) throws IOException, InterruptedException {
        return exchange(method, "/api/queues/%2F/" + path, body);
    }

    private byte[] exchange(String method, String path, byte[] body) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = http.send(HttpRequest.newBuilder(base.resolve(path))
                .header("Authorization", "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(UTF_8)))
                .header("Content-Type", "application/json").method(method, BodyPublishers.ofByteArray(body)).build(),
                BodyHandlers.ofByteArray());
        if (response.statusCode() >= 300) {
            throw new IOException(path + ": " + response.statusCode() + " " + new String(response.body(), UTF_8));
        }
        return response.body();
    }

    public JsonNode call(String method, String path, Map<String, ?> body) throws IOException, InterruptedException {
        return JSON.readTree(send(method, path, JSON.writeValueAsBytes(body)));
    }

    public long ready(String queue) throws IOException, InterruptedException {
        return JSON.readTree(send("GET", queue, new byte[0])).path("messages_ready").asLong();
    }

    /** Returns all matches, page by page. */
    public List<JsonNode> search(String queue, String selector) throws IOException, InterruptedException {
        List<JsonNode> found = new ArrayList<>();
        for (String after = ""; after != null;) {
            JsonNode page = call("POST", queue + "/browse", Map.of("selector", selector, "after", after, "count", 50));
            page.path("items").forEach(found::add);
            after = page.path("next").stringValueOpt().orElse(null);
        }
        return found;
    }

    public static boolean isRunning(JsonNode operation) {
        return List.of("running", "blocked").contains(operation.path("state").asString());
    }

    public JsonNode refresh(JsonNode operation, int waitSeconds) throws IOException, InterruptedException {
        return JSON.readTree(exchange(
                "GET", "/api/operations/%2F/" + operation.path("id").asString() + "?wait=" + waitSeconds, new byte[0]));
    }

    /** Runs an operation to its end, and returns the number of messages. */
    public long apply(String path, Map<String, ?> body) throws IOException, InterruptedException {
        JsonNode operation = call("POST", path, body);
        while (isRunning(operation)) {
            operation = refresh(operation, 20);
        }
        if (!operation.path("state").asString().equals("completed")) {
            throw new IOException("the operation did not complete: " + operation);
        }
        return operation.path("processed").asLong();
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
