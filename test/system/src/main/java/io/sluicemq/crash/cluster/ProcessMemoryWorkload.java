package io.sluicemq.crash.cluster;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.RawAmqp091Client;
import io.sluicemq.harness.RealClients;
import io.sluicemq.testkit.TestDeadline;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLContext;

/** The clients of {@link ProcessMemoryCampaign}. Each has its own connection and queue, and every fourth uses TLS. */
record ProcessMemoryWorkload(List<Endpoint> endpoints, SSLContext tls) {

    private static final int STALLED_READERS = 100;
    private static final int STALLED_MESSAGES = 12;
    private static final int STALLED_BODY_BYTES = 60_000;

    /** The listeners of one node. */
    record Endpoint(int port, int tlsPort) {}

    /** The queues that so many clients fill with so many messages each. */
    record Backlog(String name, int clients, int messages, int bodyBytes) {

        static Backlog of(String name, int clients, long totalBytes, int bodyBytes) {
            int messages = (int) Math.ceilDiv(totalBytes, bodyBytes);
            return new Backlog(name, Math.min(clients, messages), Math.ceilDiv(messages, clients), bodyBytes);
        }
    }

    private interface Client {
        void run(Channel channel, String queue, int index) throws Exception;
    }

    /** Publishes without a limit on unconfirmed messages. Every third client's messages are transient. */
    void fill(Backlog backlog) throws Exception {
        byte[] body = new byte[backlog.bodyBytes];
        runClients(backlog, (channel, queue, index) -> {
            channel.queueDeclare(queue, true, false, false, null);
            channel.confirmSelect();
            for (int i = 0; i < backlog.messages; i++) {
                channel.basicPublish("", queue, index % 3 == 2 ? null : MessageProperties.PERSISTENT_BASIC, body);
            }
            channel.waitForConfirmsOrDie(TestDeadline.WORKLOAD.toMillis());
        });
    }

    /** Receives the whole backlog without a prefetch limit, and fails if the broker closes a connection. */
    void drain(Backlog backlog) throws Exception {
        runClients(backlog, (channel, queue, _) -> {
            var remainingBytes = new AtomicLong((long) backlog.messages * backlog.bodyBytes);
            var drained = new CompletableFuture<Void>();
            channel.addShutdownListener(drained::completeExceptionally);
            channel.basicConsume(queue, false, (_, delivery) -> {
                channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
                if (remainingBytes.addAndGet(-delivery.getBody().length) == 0) {
                    drained.complete(null);
                }
            }, _ -> {});
            drained.get(TestDeadline.WORKLOAD_SECONDS, TimeUnit.SECONDS);
            channel.queueDelete(queue);
        });
    }

    /** Subscribes clients of another user that never read, and fills their sockets. Closing the result disconnects them. */
    AutoCloseable stallReaders() throws Exception {
        List<RawAmqp091Client> readers = new ArrayList<>();
        try (Connection connection = connect(1)) {
            Channel channel = connection.createChannel();
            for (int i = 0; i < STALLED_READERS; i++) {
                var broker = BrokerUnderTest.at("amqp://stalled:stalled@127.0.0.1:" + endpoints.getFirst().port);
                String queue = channel.queueDeclare("", false, false, true, null).getQueue();
                channel.queueBind(queue, "amq.fanout", "");
                RawAmqp091Client reader = RawAmqp091Client.dial(broker, 4096);
                readers.add(reader);
                reader.authenticate(broker);
                reader.tuneAndOpen(broker, 1, 131_072, 0);
                reader.openChannel(1);
                reader.send(1, new AMQP.Basic.Consume.Builder().queue(queue).build());
                reader.expect(1, AMQP.Basic.ConsumeOk.class);
            }
            channel.confirmSelect();
            for (int i = 0; i < STALLED_MESSAGES; i++) {
                channel.basicPublish("amq.fanout", "", null, new byte[STALLED_BODY_BYTES]);
            }
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }
        return () -> {
            for (RawAmqp091Client reader : readers) {
                reader.close();
            }
        };
    }

    private void runClients(Backlog backlog, Client client) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool(Thread.ofPlatform().daemon().factory());
        try {
            List<Future<?>> results = new ArrayList<>();
            for (int i = 0; i < backlog.clients; i++) {
                int index = i;
                results.add(threads.submit(() -> {
                    try (Connection connection = connect(index)) {
                        client.run(connection.createChannel(), backlog.name + "-" + index, index);
                    }
                    return null;
                }));
            }
            for (Future<?> result : results) {
                result.get(TestDeadline.WORKLOAD_SECONDS, TimeUnit.SECONDS);
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private Connection connect(int index) throws Exception {
        Endpoint endpoint = endpoints.get(index / 4 % endpoints.size());
        boolean encrypted = index % 4 == 0;
        ConnectionFactory factory =
                RealClients.rabbitMq(BrokerUnderTest.at(encrypted ? endpoint.tlsPort : endpoint.port));
        if (encrypted) {
            factory.useSslProtocol(tls);
        }
        return factory.newConnection();
    }
}
