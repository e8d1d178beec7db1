package io.sluicemq.crash;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.TestDeadline;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Publishes and consumes test messages. */
final class CrashTestMessages {

    private static final BasicProperties PERSISTENT = new BasicProperties.Builder().deliveryMode(2).build();
    private static final int BATCH = 100;

    private CrashTestMessages() {}

    interface ChannelAction {
        void on(Channel channel) throws Exception;
    }

    static void onChannel(BrokerProcess broker, ChannelAction work) throws Exception {
        try (Connection connection = CrashLoadClient.connect(broker.port())) {
            work.on(connection.createChannel());
        }
    }

    /** Declares a durable queue and publishes a range of numbered persistent messages with confirms. */
    static void publish(BrokerProcess broker, String queue, int from, int to, int bytes) throws Exception {
        onChannel(broker, channel -> {
            channel.queueDeclare(queue, true, false, false, Map.of());
            channel.confirmSelect();
            for (int number = from; number < to; number++) {
                channel.basicPublish("", queue, PERSISTENT, VerifiableBody.of(number, bytes));
                if ((number - from) % BATCH == BATCH - 1 || number == to - 1) {
                    channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
                }
            }
        });
    }

    /** Consumes all messages in a transaction, so that none can reappear, and returns their numbers. */
    static List<Long> drain(BrokerProcess broker, String queue) throws Exception {
        List<Long> numbers = new ArrayList<>();
        onChannel(broker, channel -> {
            channel.txSelect();
            for (GetResponse got = channel.basicGet(queue, false); got != null; got = channel.basicGet(queue, false)) {
                numbers.add(VerifiableBody.read(got.getBody()));
                channel.basicAck(got.getEnvelope().getDeliveryTag(), false);
            }
            channel.txCommit();
        });
        return numbers;
    }

    /** Consumes all messages and returns their bodies as text. */
    static List<String> texts(Channel channel, String queue) throws Exception {
        List<String> texts = new ArrayList<>();
        for (GetResponse got = channel.basicGet(queue, true); got != null; got = channel.basicGet(queue, true)) {
            texts.add(new String(got.getBody(), StandardCharsets.UTF_8));
        }
        return texts;
    }

    static void publishText(Channel channel, String exchange, String key, BasicProperties properties, String text)
            throws Exception {
        channel.basicPublish(exchange, key, properties, text.getBytes(StandardCharsets.UTF_8));
    }
}
