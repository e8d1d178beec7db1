package io.sluicemq.harness;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TcpProxy;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeoutException;

/** Records an AOT cache with the classes for logins, publishes, deliveries, transactions, AMQP 1.0 and HTTP. */
final class AotTraining {

    /** Bridges a queue to another virtual host of the same broker. */
    private static final String CONFIG = """
            virtual-hosts: [/, remote]
            address-settings: [{match: bridged, max-size-messages: 2, address-full-policy: block}]
            bridges:
              - {name: training, urls: ["amqp://127.0.0.1:%d"], user: guest, password: guest, queues: [bridged],
                 forward: always, remote-virtual-host: remote, remote-address: target, max-retry-interval: 100ms}
            """;

    private AotTraining() {}

    static void writeCache(Path cache) throws IOException, InterruptedException {
        Path directory = Files.createTempDirectory("sluicemq-training-");
        // The bridge needs a port before the broker has chosen its own.
        try (TcpProxy proxy = TcpProxy.to(0)) {
            Path config = Files.writeString(directory.resolve("config.yaml"), CONFIG.formatted(proxy.port()));
            List<String> command = BrokerJvm.uncachedCommand("-XX:AOTCacheOutput=" + cache);
            command.addAll(List.of("serve", "--port", "0", "--set", "http.port=0", "--config", config.toString(),
                    "--data", directory.resolve("data").toString()));
            try (BrokerProcess broker = new BrokerProcess(command, ChildJvm.newLog(), null)) {
                proxy.forwardTo(broker.port());
                exercise(broker.port());
                broker.httpGet("/api/queues");
                broker.jvm().terminate();
                if (!broker.jvm().awaitExit(TestDeadline.WORKLOAD) || !Files.exists(cache) || Files.size(cache) == 0) {
                    throw new IOException("the broker wrote no AOT cache:\n" + broker.jvm().logTail());
                }
            }
        } catch (TimeoutException e) {
            throw new IOException("the broker did not respond while the AOT cache was recorded", e);
        } finally {
            FileTrees.delete(directory);
        }
    }

    private static void exercise(int port) throws IOException, InterruptedException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        try (Connection connection = factory.newConnection()) {
            Channel channel = connection.createChannel();
            channel.confirmSelect();
            channel.exchangeDeclare("fanout", "fanout", true);
            for (String queue : List.of("consumed", "transacted")) {
                channel.queueDeclare(queue, true, false, false, null);
                channel.queueBind(queue, "fanout", "");
            }
            channel.basicPublish("fanout", "", MessageProperties.PERSISTENT_BASIC, new byte[300_000]);
            channel.basicConsume("consumed", true, (_, _) -> {}, _ -> {});
            // These exceed the queue's limit, so their confirms wait for the bridge.
            channel.queueDeclare("bridged", true, false, false, null);
            for (int i = 0; i < 10; i++) {
                channel.basicPublish("", "bridged", MessageProperties.PERSISTENT_BASIC, new byte[100]);
            }
            channel.waitForConfirmsOrDie(TestDeadline.WORKLOAD.toMillis());

            Channel transacted = connection.createChannel();
            transacted.txSelect();
            transacted.basicPublish("", "transacted", MessageProperties.PERSISTENT_BASIC, new byte[100]);
            transacted.basicAck(transacted.basicGet("transacted", false).getEnvelope().getDeliveryTag(), false);
            transacted.txCommit();
            channel.queueDelete("transacted");
            channel.exchangeDelete("fanout");
        }
    }
}
