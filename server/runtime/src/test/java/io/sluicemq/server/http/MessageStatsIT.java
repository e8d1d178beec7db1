package io.sluicemq.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestDeadline;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** The counters of {@code message_stats} on each object that has them in RabbitMQ. */
@Tag("full")
class MessageStatsIT {

    private static final byte[] BODY = new byte[1];

    private InternalBroker broker;
    private HttpTestClient http;
    private Connection connection;
    private Channel channel;

    @BeforeEach
    void start() throws Exception {
        broker = InternalBroker.builder().port(0).httpPort(0).virtualHosts("/", "other").ioThreads(2).start();
        http = new HttpTestClient(broker);
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(broker.amqpUri());
        connection = factory.newConnection();
        channel = connection.createChannel();
        for (String queue : List.of("q", "copy")) {
            channel.queueDeclare(queue, true, false, false, null);
            channel.queueBind(queue, "amq.direct", "both");
        }
    }

    @AfterEach
    void stop() throws Exception {
        connection.close();
        http.close();
        broker.close();
    }

    @Test
    void shouldCountEachEventOnEachObject() throws Exception {
        channel.confirmSelect();
        publish(9, "both", false);
        publish(2, "nowhere", true);
        publish(3, "nowhere", false);
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        channel.basicReject(channel.basicGet("q", false).getEnvelope().getDeliveryTag(), true);
        channel.basicGet("q", false);
        for (int i = 0; i < 3; i++) {
            channel.basicGet("q", true);
        }
        consume("q", false, 5);
        channel.basicAck(0, true);
        consume("copy", true, 9);
        for (int i = 0; i < 4; i++) {
            assertThat(channel.basicGet("q", true)).isNull();
        }

        assertThat(totals("queues/%2F/q")).isEqualTo("{ack=6, deliver=5, deliver_get=10, get=2, get_empty=4,"
                + " get_no_ack=3, publish=9, redeliver=1}");
        assertThat(totals("exchanges/%2F/amq.direct")).isEqualTo("{publish_in=14, publish_out=18}");
        assertThat(totals("vhosts/other")).isEqualTo("{}");
        channel.queueDelete("q");
        for (String path : List.of("channels", "vhosts/%2F", "overview")) {
            assertThat(totals(path)).as(path).isEqualTo("{ack=6, confirm=14, deliver=5, deliver_get=19,"
                    + " deliver_no_ack=9, drop_unroutable=3, get=2, get_empty=4, get_no_ack=3, publish=14,"
                    + " redeliver=1, return_unroutable=2}");
        }
    }

    @Test
    void shouldCountTheMessagesOfATransaction() throws Exception {
        channel.txSelect();
        publish(1, "both", true);
        publish(2, "nowhere", true);
        publish(3, "nowhere", false);
        channel.txCommit();
        channel.basicAck(channel.basicGet("q", false).getEnvelope().getDeliveryTag(), false);
        channel.txCommit();
        channel.queueDeclarePassive("q");

        for (String path : List.of("channels", "vhosts/%2F", "overview")) {
            assertThat(totals(path)).as(path)
                    .isEqualTo("{ack=1, deliver_get=1, drop_unroutable=3, get=1, publish=6, return_unroutable=2}");
        }
    }

    private void publish(int count, String key, boolean mandatory) throws Exception {
        for (int i = 0; i < count; i++) {
            channel.basicPublish("amq.direct", key, mandatory, null, BODY);
        }
    }

    private void consume(String queue, boolean autoAck, int count) throws Exception {
        CountDownLatch received = new CountDownLatch(count);
        channel.basicConsume(queue, autoAck, (_, _) -> received.countDown(), _ -> {});
        assertThat(received.await(TestDeadline.SECONDS, TimeUnit.SECONDS)).isTrue();
    }

    /** Returns the counters that are not 0, and checks that each has a rate. */
    private String totals(String path) {
        JsonNode stats = http.get("/api/" + path).json().findValue("message_stats");
        Map<String, Long> totals = new TreeMap<>();
        stats.forEachEntry((name, value) -> {
            if (value.isNumber() && value.asLong() != 0) {
                assertThat(stats.path(name + "_details").path("rate").isNumber()).as(name).isTrue();
                totals.put(name, value.asLong());
            }
        });
        return totals.toString();
    }
}
