package io.sluicemq.campaign.noisy;

import io.sluicemq.campaign.noisy.ProtocolDriver.SessionMode;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Repeatedly sends a transient message through its own empty queue, and times the confirm and the delivery. */
final class BystanderClient {

    private static final int BODY_BYTES = 10;
    private static final int LARGE_BODY_BYTES = 2 << 20;
    private static final int LARGE_PERIOD = 20;
    private static final int INTERVAL_MILLIS = 50;

    private final ClientProtocol protocol;
    private final WorkloadClients clients;
    private final ProtocolDriver driver;
    private final MessageTemplate template;
    private final CountDownLatch stopping = new CountDownLatch(1);
    private final Future<Void> task;
    private volatile Long inFlightSinceNanos;
    private volatile long maxNanos;

    /** @param large whether every twentieth message has 2 MiB instead of 10 bytes */
    BystanderClient(ClientProtocol protocol, WorkloadClients clients, boolean large) throws Exception {
        this.protocol = protocol;
        this.clients = clients;
        this.template = MessageTemplate.toQueue("bystander-" + protocol, false);
        this.driver = clients.connect(protocol, SessionMode.AUTO_ACK, ProtocolDriver.DEFAULT_PREFETCH);
        clients.declareQueue(template.destination());
        driver.subscribe(template.destination());
        // The first round trip loads classes in both processes and is not measured.
        int largeBytes = large ? LARGE_BODY_BYTES : BODY_BYTES;
        roundTrip(largeBytes);
        maxNanos = 0;
        this.task = clients.start(() -> {
            for (int i = 1; !stopping.await(INTERVAL_MILLIS, TimeUnit.MILLISECONDS); i++) {
                roundTrip(i % LARGE_PERIOD == 0 ? largeBytes : BODY_BYTES);
            }
            roundTrip(largeBytes);
        });
    }

    private void roundTrip(int bodyBytes) throws Exception {
        inFlightSinceNanos = System.nanoTime();
        clients.publish(driver, template, 1, bodyBytes);
        clients.receive(driver);
        maxNanos = maxLatency().toNanos();
        inFlightSinceNanos = null;
    }

    /** The longest round trip, including the one in flight. */
    Duration maxLatency() {
        Long since = inFlightSinceNanos;
        return Duration.ofNanos(Math.max(maxNanos, since == null ? 0 : System.nanoTime() - since));
    }

    /** Waits for one more round trip, which tests the workload's final state. */
    void finish() throws InterruptedException, ExecutionException {
        stopping.countDown();
        task.get();
    }

    @Override
    public String toString() {
        return "the " + protocol + " bystander in virtual host " + clients.virtualHost();
    }
}
