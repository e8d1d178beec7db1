package io.sluicemq.campaign.noisy;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.harness.RealClients;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Measures how long after a restart the jobs of quiet keys wait behind the backlog of one key. */
final class QuietJobsAfterRestart {
    private static final String QUEUE = "jobs";
    private static final String NOISY = "noisy";
    private static final int WINDOW = 2000;
    private static final long MAX_WAIT_MILLIS = 1000;

    private QuietJobsAfterRestart() {}

    /** Returns whether a job in the middle of the backlog, one at its end and a new one have all arrived in time. */
    static boolean run(int messages) throws Exception {
        try (BrokerProcess broker = BrokerProcess.probed(128)
                .jvmOptions("-da", "-Dio.netty.leakDetection.level=disabled").temporaryData().start()) {
            fill(broker, messages);
            broker.restart();
            long readyNanos = System.nanoTime();
            CountDownLatch quiet = new CountDownLatch(3);
            AtomicInteger noisy = new AtomicInteger();
            try (Connection worker = RealClients.rabbitMq(broker).newConnection("worker")) {
                Channel channel = worker.createChannel();
                channel.basicQos(1);
                publish(channel, "new");
                channel.basicConsume(QUEUE, false, (_, delivery) -> {
                    if (String.valueOf(delivery.getProperties().getHeaders().get("tenant")).equals(NOISY)) {
                        noisy.incrementAndGet();
                    } else {
                        quiet.countDown();
                    }
                    channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
                }, _ -> {});
                boolean arrived = quiet.await(TestDeadline.WORKLOAD_SECONDS, TimeUnit.SECONDS);
                long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - readyNanos);
                boolean passed = arrived && millis <= MAX_WAIT_MILLIS && broker.failedTasks() == 0;
                System.out.printf(Locale.ROOT,
                        "%s behind %,d jobs: three quiet jobs took %d ms, and %d others passed%n",
                        passed ? "passed" : "FAILED", messages, millis, noisy.get());
                return passed;
            }
        }
    }

    private static void fill(BrokerProcess broker, int messages) throws Exception {
        try (Connection producer = RealClients.rabbitMq(broker).newConnection("producer")) {
            Channel out = producer.createChannel();
            out.confirmSelect();
            out.queueDeclare(QUEUE, true, false, false, Map.of("x-fairness-key", "tenant"));
            for (int i = 1; i <= messages; i++) {
                publish(out, i == messages / 2 ? "middle" : i == messages ? "last" : NOISY);
                if (i % WINDOW == 0 || i == messages) {
                    out.waitForConfirmsOrDie(TestDeadline.MILLIS);
                }
            }
        }
    }

    private static void publish(Channel out, String key) throws IOException {
        out.basicPublish("", QUEUE,
                new AMQP.BasicProperties.Builder().deliveryMode(2).headers(Map.of("tenant", key)).build(),
                new byte[100]);
    }
}
