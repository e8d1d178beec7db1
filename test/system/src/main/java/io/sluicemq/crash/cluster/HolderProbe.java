package io.sluicemq.crash.cluster;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.crash.CrashLoadClient;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.TestDeadline;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Checks that an ordinary virtual host has one holder, without trusting the catalog or what the shards report.
 *
 * <p>A queue without consumers serves as a counter. One client for each process keeps reading its length and adding a
 * message. If two copies of the virtual host confirm messages, or an outdated copy does, one of them reports a length
 * below one that was confirmed before.
 */
final class HolderProbe implements AutoCloseable {
    static final String QUEUE = "holder-probe";

    private static final int PAUSE_MILLIS = 200;

    private final ClusterProcesses cluster;
    private final String virtualHost;
    private final Set<String> entries = ConcurrentHashMap.newKeySet();

    /** The processes without a confirm since {@link #expectProgress}, with their last errors. */
    private final Map<String, String> stalled = new ConcurrentHashMap<>();

    private volatile AtomicLong confirmedLength = new AtomicLong();

    HolderProbe(ClusterProcesses cluster, String virtualHost) {
        this.cluster = cluster;
        this.virtualHost = virtualHost;
    }

    /** Probes through exactly these processes from now on, and requires a new confirm through each. */
    void expectProgress(List<String> processes) {
        entries.retainAll(processes);
        for (String process : processes) {
            stalled.put(process, "no error");
            if (entries.add(process)) {
                Thread.ofPlatform().daemon().name("probe of " + virtualHost + " through " + process)
                        .uncaughtExceptionHandler((_, violation) -> cluster.reportViolation(violation))
                        .start(() -> run(process, cluster.port(process)));
            }
        }
    }

    void awaitProgress() throws InterruptedException {
        cluster.await("every process serves " + virtualHost, () -> {
            ClusterHistory.check(stalled.isEmpty(), "probes are stalled", stalled);
            return true;
        });
    }

    private void run(String process, int port) {
        while (entries.contains(process)) {
            try {
                Thread.sleep(PAUSE_MILLIS);
                Connection connection = CrashLoadClient.connect(port, virtualHost);
                try (AutoCloseable _ = () -> connection.abort(1_000)) {
                    Channel channel = connection.createChannel();
                    channel.confirmSelect();
                    while (entries.contains(process)) {
                        increment(channel, process);
                        stalled.remove(process);
                        Thread.sleep(PAUSE_MILLIS);
                    }
                }
            } catch (Exception e) {
                stalled.replace(process, e + ", caused by " + e.getCause());
            }
        }
    }

    /** The length counts only after the confirm, because a cluster's former leader may still report one. */
    private void increment(Channel channel, String process) throws Exception {
        AtomicLong confirmed = confirmedLength;
        long minimum = confirmed.get();
        long length = channel.messageCount(QUEUE);
        channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC, new byte[0]);
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        ClusterHistory.check(length >= minimum, "a second or outdated holder serves vhost " + virtualHost,
                "the counter is " + length + " through " + process + ", but " + minimum + " was confirmed");
        confirmed.accumulateAndGet(length + 1, Math::max);
    }

    long confirmedLength() {
        return confirmedLength.get();
    }

    /** Accepts that an operator has set the virtual host back. Call while nobody holds it. */
    void rewind(long length) {
        confirmedLength = new AtomicLong(length);
    }

    @Override
    public void close() {
        entries.clear();
    }
}
