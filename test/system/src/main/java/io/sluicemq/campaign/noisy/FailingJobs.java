package io.sluicemq.campaign.noisy;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.harness.RealClients;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;

/** Measures the live heap of a broker with 128 MiB after a full collection, while its jobs are delayed or returned. */
final class FailingJobs {
    private static final int WINDOW = 2000;
    private static final int JOBS_PER_CRASH = 90_000;
    /** A worker without a prefetch limit receives at least this many jobs before its memory limit stops it. */
    private static final int HELD_JOBS = 60_000;
    /**
     * The queues divide a quarter of message memory for their caches, whose use varies by more than the allowed growth.
     * Idle queues take most of it, so that the check measures the memory that no share bounds.
     */
    private static final int IDLE_QUEUES_PER_QUEUE = 7;
    private static final int KEYS = 10;
    private static final long MAX_GROWTH_BYTES = 8 << 20;
    private static final String POLICY = "/api/policies/%2F/delay";

    private final BrokerProcess broker;
    private final Channel out;
    private final boolean fair;
    private boolean passed = true;

    private FailingJobs(BrokerProcess broker, Channel out, boolean fair) {
        this.broker = broker;
        this.out = out;
        this.fair = fair;
    }

    /** Returns whether the heap has stayed flat in a fair and in an ordinary queue. */
    static boolean run(int messages) throws Exception {
        boolean passed = true;
        for (boolean fair : new boolean[] {true, false}) {
            try (BrokerProcess broker = BrokerProcess.probed(128)
                    .jvmOptions("-da", "-Dio.netty.leakDetection.level=disabled").http().temporaryData().start();
                    Connection producer = RealClients.rabbitMq(broker).newConnection("producer")) {
                FailingJobs jobs = new FailingJobs(broker, producer.createChannel(), fair);
                jobs.out.confirmSelect();
                jobs.delayAndRequeue(messages);
                jobs.crashWorkers(Math.max(2, Math.ceilDiv(messages, HELD_JOBS)));
                passed &= jobs.passed && broker.failedTasks() == 0;
            }
        }
        return passed;
    }

    /** All jobs of one key fail. Then the delay is removed while there is no worker, so that all of them return. */
    private void delayAndRequeue(int messages) throws Exception {
        declare("delayed", Map.of("x-max-in-flight-per-key", 500));
        broker.httpSend("PUT", POLICY,
                """
                {"pattern": "^delayed$", "definition": {"delayed-retry-type": "all", "delayed-retry-min": 86400000}}""");
        long before;
        try (Connection worker = RealClients.rabbitMq(broker).newConnection("worker")) {
            Semaphore received = consume(worker, "delayed", WINDOW, (in, tag, _) -> in.basicReject(tag, true));
            publish("delayed", 0, messages / 5, _ -> 0);
            await(received, messages / 5);
            before = broker.liveHeapBytes();
            publish("delayed", messages / 5, messages, _ -> 0);
            await(received, messages - messages / 5);
            publish("delayed", 0, 1, _ -> 1);
            await(received, 1);
            check(messages + " delayed, from a fifth of them", before);
        }
        broker.httpSend("DELETE", POLICY, "");
        awaitReady("delayed", messages + 1);
        check(messages + " returned after their delay", before);
        drainInOrder(messages);
    }

    private void awaitReady(String queue, int messages) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TestDeadline.WORKLOAD_SECONDS);
        while (out.messageCount(queue) < messages) {
            if (System.nanoTime() - deadline > 0) {
                throw new AssertionError("only " + out.messageCount(queue) + " messages are ready in " + queue);
            }
            Thread.sleep(100);
        }
    }

    private void drainInOrder(int messages) throws Exception {
        AtomicInteger next = new AtomicInteger();
        try (Connection worker = RealClients.rabbitMq(broker).newConnection("worker")) {
            await(consume(worker, "delayed", WINDOW, (in, tag, body) -> {
                if (body.getInt() == 0) {
                    next.compareAndSet(body.getInt(), next.get() + 1);
                }
                if (tag % 100 == 0 || tag > messages) {
                    in.basicAck(tag, true);
                }
            }), messages + 1);
        }
        if (next.get() != messages) {
            throw new AssertionError("message " + next + " has not resumed its place");
        }
    }

    /** On each queue in turn, a worker without a prefetch limit takes the jobs and disconnects. */
    private void crashWorkers(int queues) throws Exception {
        for (int i = 0; i < queues * IDLE_QUEUES_PER_QUEUE; i++) {
            declare("idle-" + i, Map.of());
        }
        for (int i = 0; i < queues; i++) {
            declare("jobs-" + i, Map.of());
            publish("jobs-" + i, 0, JOBS_PER_CRASH, number -> number % KEYS);
        }
        crashOnEach(queues, HELD_JOBS / 10, HELD_JOBS / 10); // fills each queue's share of memory
        long before = broker.liveHeapBytes();
        crashOnEach(queues, 0, HELD_JOBS);
        check("at least " + queues * HELD_JOBS + " returned to " + queues + " queues, from a tenth of them", before);
    }

    private void crashOnEach(int queues, int prefetch, int jobs) throws Exception {
        for (int i = 0; i < queues; i++) {
            try (Connection worker = RealClients.rabbitMq(broker).newConnection("worker")) {
                await(consume(worker, "jobs-" + i, prefetch, (_, _, _) -> {}), jobs);
            }
            awaitReady("jobs-" + i, JOBS_PER_CRASH);
            out.queueDelete(out.queueDeclare().getQueue());
        }
    }

    private void check(String state, long beforeBytes) throws IOException {
        long bytes = broker.liveHeapBytes();
        boolean flat = bytes - beforeBytes <= MAX_GROWTH_BYTES;
        System.out.printf(Locale.ROOT, "%s %s, %s: live heap %.1f MiB, before %.1f MiB%n", flat ? "passed" : "FAILED",
                fair ? "fair" : "ordinary", state, bytes / 1048576.0, beforeBytes / 1048576.0);
        passed &= flat;
    }

    private void declare(String queue, Map<String, Object> ifFair) throws IOException {
        Map<String, Object> arguments = new HashMap<>(ifFair);
        arguments.put("x-fairness-key", "tenant");
        out.queueDeclare(queue, true, false, false, fair ? arguments : null);
    }

    private void publish(String queue, int from, int to, IntUnaryOperator keys) throws Exception {
        for (int i = from; i < to; i++) {
            int key = keys.applyAsInt(i);
            out.basicPublish("", queue,
                    new AMQP.BasicProperties.Builder().deliveryMode(2).headers(Map.of("tenant", "tenant-" + key))
                            .build(),
                    ByteBuffer.allocate(2 * Integer.BYTES).putInt(key).putInt(i).array());
            if (i % WINDOW == WINDOW - 1 || i == to - 1) {
                out.waitForConfirmsOrDie(TestDeadline.MILLIS);
            }
        }
    }

    private interface Worker {
        void onJob(Channel in, long tag, ByteBuffer body) throws IOException;
    }

    /** The result has a permit for each job that the worker has received. */
    private static Semaphore consume(Connection connection, String queue, int prefetch, Worker worker)
            throws IOException {
        Semaphore received = new Semaphore(0);
        Channel in = connection.createChannel();
        in.basicQos(prefetch);
        in.basicConsume(queue, false, (_, delivery) -> {
            worker.onJob(in, delivery.getEnvelope().getDeliveryTag(), ByteBuffer.wrap(delivery.getBody()));
            received.release();
        }, _ -> {});
        return received;
    }

    private static void await(Semaphore received, int jobs) throws InterruptedException {
        if (!received.tryAcquire(jobs, TestDeadline.WORKLOAD_SECONDS, TimeUnit.SECONDS)) {
            throw new AssertionError(
                    "the worker has received " + received.availablePermits() + " of " + jobs + " jobs");
        }
    }
}
