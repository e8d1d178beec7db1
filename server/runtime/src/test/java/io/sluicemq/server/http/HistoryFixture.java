package io.sluicemq.server.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** A broker whose addresses all have a history, with clients. The JSON of its requests has ^ for a quotation mark. */
final class HistoryFixture implements AutoCloseable {
    InternalBroker broker;
    HttpTestClient http;
    Channel channel;

    private final Path directory;

    HistoryFixture(Path directory, String yaml) throws Exception {
        this.directory = directory;
        Files.writeString(directory.resolve("sluicemq.yaml"), yaml);
        start();
        set("#", "{^history-max-age^:^1h^}");
    }

    void start() throws Exception {
        broker = InternalBroker.builder().config(directory.resolve("sluicemq.yaml")).port(0).httpPort(0).ioThreads(2)
                .user("guest", "guest").role("guest", AdminRole.ADMINISTRATOR).data(directory.resolve("data")).start();
        http = new HttpTestClient(broker);
        ConnectionFactory factory = new ConnectionFactory();
        factory.setPort(broker.amqpPort());
        factory.setAutomaticRecoveryEnabled(false);
        channel = factory.newConnection().createChannel();
        channel.confirmSelect();
    }

    void restart() throws Exception {
        close();
        start();
    }

    static String json(String text) {
        return text.replace('^', '"');
    }

    void set(String pattern, String values) {
        var response = http.put("/api/address-settings/" + HttpTestClient.encoded(pattern), json(values));
        assertThat(response.status()).as(response.http().body()).isLessThan(300);
    }

    void declare(String queue, Map<String, Object> arguments) throws IOException {
        channel.queueDeclare(queue, true, false, false, arguments);
    }

    static AMQP.BasicProperties.Builder persistent(String id) {
        return new AMQP.BasicProperties.Builder().deliveryMode(2).messageId(id);
    }

    /** Sends persistent messages whose bodies are their IDs. */
    void send(String queue, String... ids) throws Exception {
        for (String id : ids) {
            channel.basicPublish("", queue, persistent(id).build(), id.getBytes(UTF_8));
        }
        assertThat(confirmed()).isTrue();
    }

    boolean confirmed() throws Exception {
        return channel.waitForConfirms(TestDeadline.MILLIS);
    }

    List<String> drain(String queue) throws IOException {
        List<String> bodies = new ArrayList<>();
        while (channel.basicGet(queue, true) instanceof GetResponse next) {
            bodies.add(new String(next.getBody(), UTF_8));
        }
        return bodies;
    }

    JsonNode post(String path, String body) {
        return post(http, path, body);
    }

    static JsonNode post(HttpTestClient http, String path, String body) {
        var response = http.post("/api/" + path, json(body));
        while (response.status() == 202) {
            response = http.get("/api/operations/%2F/" + response.json().path("id").asString() + "?wait=5");
        }
        assertThat(response.status()).as(response.http().body()).isEqualTo(200);
        return response.json();
    }

    JsonNode trace(String id) {
        return post("trace/%2F", "{^ids^:[^" + id + "^],^count^:1000}");
    }

    JsonNode replay(String queue, String body) {
        return post("queues/%2F/" + queue + "/replay", body);
    }

    /** Returns the kind, queue and reason of each event. */
    static List<String> steps(JsonNode traces) {
        return traces.findParents("event").stream().map(event -> Stream.of("event", "queue", "reason")
                .flatMap(field -> event.path(field).stringValueOpt().stream()).collect(Collectors.joining(" ")))
                .toList();
    }

    @Override
    public void close() {
        stop();
    }

    void stop() {
        channel.getConnection().abort();
        http.close();
        broker.close();
        assertThat(broker.failedTasks()).isZero();
    }
}
