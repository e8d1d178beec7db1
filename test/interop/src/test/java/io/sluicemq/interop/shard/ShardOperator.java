package io.sluicemq.interop.shard;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.testkit.OpenApiValidator;
import io.sluicemq.testkit.TestDeadline;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Uses the HTTP API and the command line of one shard. Each user's password is its name. */
record ShardOperator(ShardedBrokers shards, String shard, String user) {

    static final String YAML = """
            http: {enabled: true, port: 0}
            virtual-hosts: [/, other]
            users:
              - {name: guest, password: guest, role: administrator}
              - {name: tenant, password: tenant, role: operator, permissions: [{virtual-host: other, read: ['#']}]}
            """;

    private static final JsonMapper JSON = new JsonMapper();
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    /** The document is the same for all shards of all tests. */
    private static OpenApiValidator api;

    record Result(int exitCode, String out, String err) {}

    String url() {
        return shards.broker(shard).httpUri().orElseThrow().replaceAll("/$", "");
    }

    HttpResponse<String> send(String method, String path, String body) throws Exception {
        byte[] login = (user + ":" + user).getBytes(StandardCharsets.UTF_8);
        return api().check(HTTP.send(HttpRequest.newBuilder(URI.create(url() + path))
                .header("Authorization", "Basic " + Base64.getEncoder().encodeToString(login))
                .header("Content-Type", "application/json")
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .build(), HttpResponse.BodyHandlers.ofString()));
    }

    private OpenApiValidator api() {
        synchronized (ShardOperator.class) {
            if (api == null) {
                api = OpenApiValidator.fetch(url(), user, user);
            }
            return api;
        }
    }

    /** Returns a complete result. */
    JsonNode get(String path) throws Exception {
        HttpResponse<String> response = send("GET", "/api/" + path, "");
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        assertThat(response.headers().firstValue("SluiceMQ-Partial")).isEmpty();
        return json(response);
    }

    static JsonNode json(HttpResponse<String> response) {
        return JSON.readTree(response.body());
    }

    /** Runs a command as guest. */
    Result run(Object command, String... arguments) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int exitCode = new CommandLine(command).setOut(new PrintWriter(out, true)).setErr(new PrintWriter(err, true))
                .execute(Stream.concat(Stream.of(arguments), Stream.of("--url", url())).toArray(String[]::new));
        return new Result(exitCode, out.toString(), err.toString());
    }

    /** Publishes confirmed messages with bodies such as {@code b0} through this shard to a queue of {@code /}. */
    void fill(String queue, int count) throws Exception {
        fill("/", queue, count);
    }

    void fill(String virtualHost, String queue, int count) throws Exception {
        Channel channel = shards.channel(shard, "guest", "guest", virtualHost);
        channel.queueDeclare(queue, true, false, false, Map.of());
        for (int i = 0; i < count; i++) {
            channel.basicPublish(
                    "", queue, MessageProperties.PERSISTENT_TEXT_PLAIN, (shard + i).getBytes(StandardCharsets.UTF_8));
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        channel.getConnection().close();
    }
}
