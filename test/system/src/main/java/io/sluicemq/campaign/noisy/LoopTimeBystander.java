package io.sluicemq.campaign.noisy;

import com.rabbitmq.client.AMQP;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.RawAmqp091Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Publishes transient messages in a virtual host of its own, and measures the CPU time that the broker's busiest event loop uses
 * between a publish and its confirm. Unlike a latency, this hardly depends on the other processes of the machine. Linux only.
 */
final class LoopTimeBystander implements AutoCloseable {

    private static final String QUEUE = "bystander";
    private static final int WARM_UP_CONFIRMS = 200;
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private final RawAmqp091Client client;
    private final byte[] publish;
    /** The scheduler's statistics of each loop's thread, which begin with its CPU time in nanoseconds. */
    private final List<Path> statistics = new ArrayList<>();
    private volatile boolean measuring;

    interface Disturbance {
        void run() throws Exception;
    }

    /** @param brokers the processes whose loops count; the client connects to the first */
    LoopTimeBystander(BrokerProcess... brokers) throws IOException {
        client = RawAmqp091Client.open(BrokerUnderTest.at(brokers[0].describe() + "/" + WorkloadRunner.OTHER_HOST))
                .channel(1);
        client.send(1,
                new AMQP.Queue.Declare.Builder().queue(QUEUE).durable().arguments(Map.of("x-max-length", 1)).build());
        client.expect(1, AMQP.Queue.DeclareOk.class);
        client.send(1, new AMQP.Confirm.Select.Builder().build());
        client.expect(1, AMQP.Confirm.SelectOk.class);
        publish = emptyMessage(QUEUE, null);
        for (int i = 0; i < WARM_UP_CONFIRMS; i++) {
            confirm();
        }
        for (BrokerProcess broker : brokers) {
            try (Stream<Path> threads = Files.list(Path.of("/proc", Long.toString(broker.jvm().pid()), "task"))) {
                threads.filter(LoopTimeBystander::isLoop).forEach(each -> statistics.add(each.resolve("schedstat")));
            }
        }
        WorkloadClients.check(LongStream.of(cpuNanos()).sum() > 0, "the kernel reports no CPU time of an event loop");
    }

    /** Returns the frames of a publish on channel 1. The expiration may be null. */
    static byte[] emptyMessage(String queue, String expiration) throws IOException {
        return RawAmqp091Client.join(
                RawAmqp091Client.bytes(1, new AMQP.Basic.Publish.Builder().routingKey(queue).build()),
                RawAmqp091Client
                        .bytes(new AMQP.BasicProperties.Builder().expiration(expiration).build().toFrame(1, 0)));
    }

    private static boolean isLoop(Path thread) {
        try {
            return Files.readString(thread.resolve("comm")).startsWith("sluicemq-loop");
        } catch (IOException e) {
            return false; // the thread has ended, which a loop does not
        }
    }

    /** Returns the longest wait for a confirm during the disturbance. */
    Duration measure(Disturbance disturbance) throws Exception {
        measuring = true;
        FutureTask<Long> longest = new FutureTask<>(() -> {
            long nanos = 0;
            do {
                nanos = Math.max(nanos, confirm());
                LockSupport.parkNanos(PAUSE_NANOS);
            } while (measuring);
            return nanos;
        });
        Thread.ofPlatform().daemon().name("bystander").start(longest);
        try {
            disturbance.run();
        } finally {
            measuring = false;
        }
        return Duration.ofNanos(longest.get());
    }

    private long confirm() throws IOException {
        long[] before = cpuNanos();
        client.send(publish);
        client.expect(1, AMQP.Basic.Ack.class);
        long[] after = cpuNanos();
        return IntStream.range(0, after.length).mapToLong(i -> after[i] - before[i]).max().orElse(0);
    }

    private long[] cpuNanos() throws IOException {
        long[] nanos = new long[statistics.size()];
        for (int i = 0; i < nanos.length; i++) {
            nanos[i] = Long.parseLong(Files.readString(statistics.get(i)).split(" ")[0]);
        }
        return nanos;
    }

    @Override
    public void close() throws IOException {
        client.close();
    }
}
