package io.sluicemq.crash;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Kills a broker whose dead letters wait for a full or missing target. */
@Tag("full")
class DeadLetterCrashTest {

    @Test
    void shouldDeliverPendingDeadLettersAfterAKill(@TempDir Path temp) throws Exception {
        Path config = Files.writeString(temp.resolve("broker.yaml"),
                "address-settings: [{match: full, max-size-messages: 1, address-full-policy: block}]");
        String[] options = {"--data", temp.resolve("data").toString(), "--config", config.toString()};
        Path log = temp.resolve("broker.log");
        try (BrokerProcess broker = BrokerProcess.serve(log, options)) {
            Connection connection = CrashLoadClient.connect(broker.port());
            Channel channel = connection.createChannel();
            channel.queueDeclare("full", true, false, false, null);
            channel.queueDeclare("work", true, false, false,
                    Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "full"));
            channel.queueDeclare("expiring", true, false, false, Map.of(
                    "x-queue-type", "quorum", "x-overflow", "reject-publish", "x-message-ttl", 0,
                    "x-dead-letter-exchange", "later", "x-dead-letter-strategy", "at-least-once"));
            channel.txSelect();
            publish(channel, "full", "filler");
            publish(channel, "work", "rejected");
            publish(channel, "expiring", "a", "b", "c", "d");
            channel.txCommit();
            channel.basicReject(channel.basicGet("work", false).getEnvelope().getDeliveryTag(), false);
            publish(channel, "work", "published");
            channel.txCommit();
            broker.kill();
            connection.abort();
        }
        try (BrokerProcess broker = BrokerProcess.serve(log, options);
                Connection connection = CrashLoadClient.connect(broker.port())) {
            Channel channel = connection.createChannel();
            channel.exchangeDeclare("later", "fanout");
            channel.queueDeclare("dead", true, false, false, Map.of("x-max-length", 2, "x-overflow", "reject-publish"));
            channel.queueBind("dead", "later", "");

            assertReceives(channel, "work", "published");
            assertReceives(channel, "full", "filler", "rejected");
            assertReceives(channel, "dead", "a", "b", "c", "d");
        }
    }

    private static void publish(Channel channel, String queue, String... texts) throws IOException {
        for (String text : texts) {
            channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC, text.getBytes(UTF_8));
        }
    }

    private static void assertReceives(Channel channel, String queue, String... texts) throws Exception {
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        channel.basicConsume(
                queue, true, (tag, delivery) -> received.add(new String(delivery.getBody(), UTF_8)), tag -> {});
        for (String text : texts) {
            assertThat(received.poll(TestDeadline.SECONDS, SECONDS)).isEqualTo(text);
        }
    }
}
