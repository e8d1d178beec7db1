package io.sluicemq.crash.standby;

import static io.sluicemq.crash.standby.StandbyWorkload.require;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.campaign.PairedRatio;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TestCertificates;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Measures the recovery point and the source's saturated rate, over TLS and with the default settings. The standby is
 * paused for the runs without it, so that it stays warm. A second site has its own processors, which one machine cannot
 * give it, so the source's CPU time per message is reported beside the rate. Linux only.
 */
final class StandbyCostMeasurement {

    private static final int BODY_BYTES = 1024;
    private static final int BATCH = 500;
    private static final int PACED_RATE = 5_000;
    private static final long MAX_AGE_MILLIS = 3_000;
    private static final double MIN_RATIO = 0.9;

    private final StandbySite source;
    private final StandbySite standby;
    private final int seconds;
    private final Channel[] producers = new Channel[4];

    /** The CPU times are in microseconds per message. */
    private record Run(double rate, double sourceCpu, double standbyCpu, double copiedPerByte) {}

    private StandbyCostMeasurement(StandbySite source, StandbySite standby, int seconds) {
        this.source = source;
        this.standby = standby;
        this.seconds = seconds;
    }

    /** @param standbyParent should not be on the source's disk, whose syncs the standby would otherwise delay */
    static void run(Path directory, Path standbyParent, int nodes, int pairs, int seconds) throws Exception {
        List<String> command = BrokerJvm.uncachedCommand(
                "-XX:TieredStopAtLevel=4", "-Xmx1g", "-Dio.netty.leakDetection.level=disabled");
        TestCertificates certificates = TestCertificates.in(directory);
        String tls = "tls: {certificate: '%s', key: '%s', ca: '%s'},"
                .formatted(certificates.certificate("server"), certificates.key("server"),
                        certificates.certificate("ca"));
        int[] ports = StandbySite.freePorts();
        Path copy = Files.createTempDirectory(standbyParent, "sluicemq-standby-");
        System.out.println("Measuring with " + nodes + " source node(s), and the standby in " + copy);
        try (var source = new StandbySite(directory.resolve("measured"), ports[0], command);
                var standby = new StandbySite(copy, ports[1], command)) {
            source.configure(nodes, List.of(), "", tls);
            standby.configure(1, IntStream.range(0, nodes).mapToObj(source::standbyPort).toList(), "", tls);
            source.startBrokers();
            standby.startStandby();
            source.awaitServing();
            standby.awaitCopyOf(source);
            try (Connection producing = source.connect(); Connection consuming = source.connect()) {
                new StandbyCostMeasurement(source, standby, seconds).measure(producing, consuming, pairs);
            }
        } finally {
            FileTrees.delete(copy);
        }
    }

    private void measure(Connection producing, Connection consuming, int pairs) throws Exception {
        for (int i = 0; i < producers.length; i++) {
            producers[i] = producing.createChannel();
            producers[i].confirmSelect();
        }
        producers[0].queueDeclare("rate", true, false, false, null);
        consuming.createChannel().basicConsume("rate", true, (_, _) -> {}, _ -> {});
        publish(Integer.MAX_VALUE, 5 * seconds); // warms both sites up
        standby.awaitCopyOf(source);
        long oldest = oldestRecoveryPoint();
        System.out.printf("Recovery point at %,d messages per second: at most %d ms old%n", PACED_RATE, oldest);

        PairedRatio rate = new PairedRatio(MIN_RATIO, pairs);
        PairedRatio efficiency = new PairedRatio(MIN_RATIO, pairs);
        for (int i = 0; i < pairs; i++) {
            Run first = saturate(i % 2 == 0);
            Run second = saturate(i % 2 != 0);
            Run copied = i % 2 == 0 ? first : second;
            Run alone = i % 2 == 0 ? second : first;
            rate.add(copied.rate / alone.rate);
            efficiency.add(alone.sourceCpu / copied.sourceCpu);
            System.out.printf(
                    "alone: %,.0f/s, %.1f us per message; copied: %,.0f/s, %.1f us and %.1f us at the standby,"
                            + " %.2f bytes copied per byte of body%n",
                    alone.rate, alone.sourceCpu, copied.rate, copied.sourceCpu,
                    copied.standbyCpu, copied.copiedPerByte);
        }
        System.out.println("Saturated rate with a standby on the same processors: " + rate);
        System.out.println("Messages per CPU second of the source with a standby: " + efficiency);
        require(oldest < MAX_AGE_MILLIS, "the recovery point is too old");
        require(rate.passes(), "the source loses more than a tenth of its rate");
    }

    private long oldestRecoveryPoint() throws Exception {
        FutureTask<Long> load = new FutureTask<>(() -> publish(PACED_RATE, 3 * seconds));
        Thread.ofPlatform().daemon().start(load);
        long oldest = 0;
        for (; !load.isDone(); Thread.sleep(100)) {
            long point = source.recoveryPointMillis();
            oldest = Math.max(oldest, System.currentTimeMillis() - point);
        }
        require(load.get() > 0.9 * PACED_RATE * 3 * seconds, "the source is slower than the paced rate");
        return oldest;
    }

    private Run saturate(boolean copied) throws Exception {
        standby.firstProcess().signal(copied ? "CONT" : "STOP");
        if (copied) {
            standby.awaitCopyOf(source);
        }
        publish(Integer.MAX_VALUE, 1);
        long sourceNanos = source.cpuTime().toNanos();
        long standbyNanos = standby.cpuTime().toNanos();
        long written = bytesWrittenByStandby();
        long start = System.nanoTime();
        double sent = publish(Integer.MAX_VALUE, seconds);
        return new Run(sent * 1e9 / (System.nanoTime() - start),
                (source.cpuTime().toNanos() - sourceNanos) / 1e3 / sent,
                (standby.cpuTime().toNanos() - standbyNanos) / 1e3 / sent,
                (bytesWrittenByStandby() - written) / sent / BODY_BYTES);
    }

    private long bytesWrittenByStandby() throws IOException {
        return Files.readAllLines(Path.of("/proc/" + standby.firstProcess().pid() + "/io")).stream()
                .filter(line -> line.startsWith("wchar:")).mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                .sum();
    }

    /** Keeps a batch in flight on each channel, and returns the number of confirmed messages. */
    private long publish(int perSecond, int forSeconds) throws Exception {
        byte[] body = new byte[BODY_BYTES];
        long start = System.nanoTime();
        long sent = 0;
        for (int batch = 0; System.nanoTime() - start < forSeconds * 1e9; batch++) {
            Channel channel = producers[batch % producers.length];
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            for (int i = 0; i < BATCH; i++) {
                channel.basicPublish("", "rate", MessageProperties.PERSISTENT_BASIC, body);
            }
            sent += BATCH;
            LockSupport.parkNanos(sent * 1_000_000_000 / perSecond - (System.nanoTime() - start));
        }
        for (Channel channel : producers) {
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }
        return sent;
    }
}
