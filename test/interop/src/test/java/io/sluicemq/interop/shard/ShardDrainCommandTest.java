package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.cli.admin.ShardCommand;
import io.sluicemq.interop.shard.ShardOperator.Result;
import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.nio.file.Path;
import java.time.Duration;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code sluicemq shard}. */
@Tag("full")
class ShardDrainCommandTest {

    private ShardedBrokers shards;
    private ShardOperator a;
    private ShardOperator b;

    private void start(Path directory, String addressSettings) throws Exception {
        shards = ShardedBrokers.start(
                directory, ShardOperator.YAML + "address-settings: [" + addressSettings + "]\n", "a", "b");
        a = new ShardOperator(shards, "a", "guest");
        b = new ShardOperator(shards, "b", "guest");
        eventually(() -> a.get("overview"));
    }

    @AfterEach
    void stop() throws Exception {
        shards.close();
    }

    @Test
    void shouldReportFullTargetAndFinishAfterRestarts(@TempDir Path directory) throws Exception {
        start(directory, "{match: orders, max-size-messages: 10, address-full-policy: block}");
        a.fill("orders", 10);
        b.fill("orders", 7);
        Channel client = shards.channel("b");

        assertThat(b.run(new ShardCommand(), "drain", "b", "--timeout", "1").exitCode()).isEqualTo(1);
        eventually(() -> assertThat(a.send("GET", "/api/shards/b/drain", "").body())
                .contains("7 messages in queue 'orders' of vhost '/' (shard a: "));
        eventually(() -> assertThat(client.isOpen()).isFalse());
        assertThat(b.send("GET", "/health/ready", "").body()).contains("draining");

        shards.restart("a");
        shards.restart("b");
        eventually(() -> assertThat(a.get("shards").at("/1/state").asString()).isEqualTo("draining"));
        assertThat(a.send("POST", "/api/queues/%2F/orders/delete?shard=a", "{\"count\":10}").statusCode())
                .isEqualTo(200);
        Result drain = a.run(new ShardCommand(), "drain", "b", "--timeout", "60");

        assertThat(drain.exitCode()).as(drain.err()).isZero();
        assertThat(a.get("shards").at("/1/state").asString()).isEqualTo("drained");
        shards.members.remove("b");
        shards.reload("a");
        assertThat(a.get("shards")).hasSize(1);
        assertThat(a.get("queues/%2F/orders").path("messages").asInt()).isEqualTo(7);
    }

    @Test
    void shouldKeepDeliveryTimesAndDropNothing(@TempDir Path directory) throws Exception {
        start(directory, "{match: lossy, max-size-messages: 10, address-full-policy: drop}");
        a.fill("lossy", 10);
        b.fill("lossy", 7);
        try (Connection client = new JmsConnectionFactory(shards.url("b")).createConnection("guest", "guest")) {
            Session session = client.createSession(Session.SESSION_TRANSACTED);
            MessageProducer producer = session.createProducer(session.createQueue("later"));
            producer.setDeliveryDelay(Duration.ofDays(1).toMillis());
            for (int i = 0; i < 300; i++) {
                producer.send(session.createMessage(), i % 2 + DeliveryMode.NON_PERSISTENT, 4, 0);
            }
            session.commit();
        }

        assertThat(a.send("POST", "/api/shards/b/drain", "{}").statusCode()).isEqualTo(204);
        eventually(() -> assertThat(a.send("GET", "/api/shards/b/drain", "").body())
                .contains("7 messages in queue 'lossy' of vhost '/' (shard a: "));
        assertThat(a.send("POST", "/api/queues/%2F/lossy/delete?shard=a", "{\"count\":10}").statusCode())
                .isEqualTo(200);
        Result drain = a.run(new ShardCommand(), "drain", "b", "--timeout", "60");

        assertThat(drain.exitCode()).as(drain.err()).isZero();
        eventually(() -> assertThat(a.get("queues/%2F/lossy?shard=a").path("messages").asInt()).isEqualTo(7));
        eventually(() -> assertThat(a.get("queues/%2F/later?shard=a").path("messages").asInt()).isEqualTo(300));
        assertThat(shards.channel("a").messageCount("later")).isZero();
    }

    @Test
    void shouldScheduleMessagesAgainAfterACancelledDrain(@TempDir Path directory) throws Exception {
        start(directory, "");
        // The partition on a has its largest excess, so it does not store the messages in transit when the link stops.
        a.fill("later", 1_010);
        shards.yaml = ShardOperator.YAML
                + "address-settings: [{match: later, max-size-messages: 10, address-full-policy: drop}]\n";
        shards.reload("a");
        try (Connection client = new JmsConnectionFactory(shards.url("b")).createConnection("guest", "guest")) {
            Session session = client.createSession(Session.SESSION_TRANSACTED);
            MessageProducer producer = session.createProducer(session.createQueue("later"));
            producer.setDeliveryDelay(Duration.ofDays(1).toMillis());
            for (int i = 0; i < 5; i++) {
                producer.send(session.createMessage(), DeliveryMode.NON_PERSISTENT, 4, 0);
            }
            session.commit();
        }
        assertThat(a.send("POST", "/api/shards/b/drain", "{}").statusCode()).isEqualTo(204);
        eventually(() -> assertThat(shards.broker("b").counters().unsettledMessages()).isEqualTo(5));

        assertThat(a.run(new ShardCommand(), "drain", "b", "--cancel").exitCode()).isZero();
        shards.stop("a"); // returns the messages that wait for capacity there
        eventually(() -> assertThat(shards.broker("b").counters().unsettledMessages()).isZero());

        assertThat(shards.channel("b").basicGet("later", true)).isNull();
        assertThat(shards.broker("b").counters().get(Counter.DELAYED_MESSAGES)).isEqualTo(5);
    }

    @Test
    void shouldRefuseOwnerAndHomeAndCancel(@TempDir Path directory) throws Exception {
        start(directory, "{match: orders, home-shard: b}");

        assertThat(b.run(new ShardCommand(), "drain", "a").err()).contains("owns the definitions");
        assertThat(b.run(new ShardCommand(), "drain", "b").err()).contains("is the home of queues");
        assertThat(b.run(new ShardCommand(), "drain", "d").err()).contains("no shard 'd'");
        assertThat(b.run(new ShardCommand(), "forget", "a", "--yes").exitCode()).isEqualTo(1);
        assertThat(b.run(new ShardCommand(), "owner", "b").exitCode()).isZero();
        eventually(() -> assertThat(b.run(new ShardCommand(), "drain", "a", "--timeout", "60").exitCode()).isZero());
        assertThat(a.run(new ShardCommand(), "drain", "a", "--cancel").exitCode()).isZero();

        assertThat(a.send("GET", "/health/ready", "").statusCode()).isEqualTo(200);
        assertThat(a.send("POST", "/api/shards/a/drain/complete", "{}").statusCode()).isEqualTo(409);
        eventually(() -> assertThat(a.run(new ShardCommand(), "status").out()).containsPattern("a +running +no"));
    }
}
