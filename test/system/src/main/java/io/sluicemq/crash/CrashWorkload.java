package io.sluicemq.crash;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

/** Runs the clients, one thread each, until the broker stops. A client that fails earlier is a fault. */
final class CrashWorkload {

    private final List<Thread> threads = new ArrayList<>();
    private final AtomicBoolean ending = new AtomicBoolean();
    private final CountDownLatch broken = new CountDownLatch(1);
    private final CrashReport findings;

    private CrashWorkload(CrashReport findings) {
        this.findings = findings;
    }

    static CrashWorkload start(List<CrashLoadClient> clients, int port, Random seeds, CrashReport findings) {
        CrashWorkload load = new CrashWorkload(findings);
        for (CrashLoadClient client : clients) {
            Random random = new Random(seeds.nextLong());
            String name = client.getClass().getSimpleName() + "-" + load.threads.size();
            load.threads.add(Thread.ofPlatform().name(name).daemon().start(() -> load.run(client, port, random)));
        }
        return load;
    }

    private void run(CrashLoadClient client, int port, Random random) {
        try {
            Connection connection = CrashLoadClient.connect(port);
            try {
                client.run(connection, random);
            } finally {
                connection.abort(1_000);
            }
        } catch (IOException | TimeoutException | ShutdownSignalException e) {
            if (!ending.get()) {
                fault(e);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            fault(e);
        } catch (RuntimeException e) {
            fault(e);
        } finally {
            broken.countDown();
        }
    }

    private void fault(Exception e) {
        Throwable cause = e.getCause() == null ? e : e.getCause();
        findings.fault(Thread.currentThread().getName() + " was stopped by " + cause + " at " + e.getStackTrace()[0]);
    }

    /** Waits for the given time or until a client fails. */
    void runFor(long millis) throws InterruptedException {
        broken.await(millis, TimeUnit.MILLISECONDS);
    }

    /** From now on connection failures are not faults. */
    void expectDisconnect() {
        ending.set(true);
    }

    /** Waits for the clients after the broker has exited. */
    void join() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join(TestDeadline.MILLIS);
            if (thread.isAlive()) {
                findings.fault(thread.getName() + " is still running after the broker exited: "
                        + List.of(thread.getStackTrace()));
            }
        }
    }
}
