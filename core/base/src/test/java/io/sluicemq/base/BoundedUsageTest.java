package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.BoundedUsage.AcquireResult;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class BoundedUsageTest {

    private final BoundedUsage usage = new BoundedUsage(true);

    @Test
    void shouldAcquireUpToEachLimit() {
        usage.setLimits(100, 3);
        assertThat(usage.tryAcquire(60, 1)).isEqualTo(AcquireResult.ACQUIRED);
        assertThat(usage.tryAcquire(41, 1)).isEqualTo(AcquireResult.REJECTED);
        assertThat(usage.tryAcquire(40, 1)).isEqualTo(AcquireResult.ACQUIRED);
        assertThat(usage.usedBytes()).isEqualTo(100);
        assertThat(usage.release(100, 0)).isFalse();
        assertThat(usage.tryAcquire(1, 2)).isEqualTo(AcquireResult.REJECTED);
        assertThat(usage.usedBytes()).as("bytes used by a rejected request").isZero();
        assertThat(usage.tryAcquire(1, 1)).isEqualTo(AcquireResult.ACQUIRED);
        assertThat(usage.peakBytes()).isEqualTo(100);
    }

    @Test
    void shouldNotOvertakeWaiters() {
        usage.setLimits(100, BoundedUsage.UNLIMITED);
        usage.setHasWaiters(true);
        assertThat(usage.tryAcquire(1, 1)).isEqualTo(AcquireResult.REJECTED);
        assertThat(usage.tryAcquireIgnoringWaiters(1, 1)).isEqualTo(AcquireResult.ACQUIRED);
        assertThat(usage.tryAcquireForWaiter(1, 1)).isTrue();
        usage.setHasWaiters(false);
        assertThat(usage.tryAcquire(1, 1)).isEqualTo(AcquireResult.ACQUIRED);
    }

    @Test
    void shouldRequestOnlyOneWakeupAtATime() {
        usage.setLimits(100, BoundedUsage.UNLIMITED);
        usage.tryAcquire(100, 3);
        assertThat(usage.release(10, 1)).as("no waiters").isFalse();
        usage.setHasWaiters(true);
        assertThat(usage.release(10, 1)).isTrue();
        assertThat(usage.release(10, 1)).isFalse();
        usage.clearPendingWakeup();
        assertThat(usage.release(10, 0)).isTrue();
    }

    /** A partial acquisition may have made another request fail, so undoing it counts as a release. */
    @Test
    void shouldRequestWakeupWhenPartialAcquisitionIsUndone() {
        usage.setLimits(100, 0);
        usage.setHasWaiters(true);
        assertThat(usage.tryAcquireIgnoringWaiters(10, 1)).isEqualTo(AcquireResult.REJECTED_NOTIFY);
        assertThat(usage.tryAcquireIgnoringWaiters(10, 1)).as("already notified").isEqualTo(AcquireResult.REJECTED);
        assertThat(usage.usedBytes()).isZero();
    }

    @Test
    void shouldCountWhileUnshared() {
        BoundedUsage own = new BoundedUsage(false);
        own.acquire(50, 1);
        assertThat(own.release(20, 0)).isFalse();
        own.setLimits(100, 10);
        own.acquire(5, 1);
        assertThat(own.usedBytes()).isEqualTo(35);
        assertThat(own.usedMessages()).isEqualTo(2);
        own.setLimits(BoundedUsage.UNLIMITED, BoundedUsage.UNLIMITED);
        assertThat(own.isLimited()).isFalse();
    }

    /** Threads acquire and release concurrently. Only releases wake the home thread, so a lost wake-up hangs. */
    @Test
    void shouldNeverExceedItsLimitsNorLoseAWakeUp() throws Exception {
        usage.setLimits(1000, 7);
        HomeThread home = new HomeThread();
        Thread keeper = Thread.ofPlatform().start(home);
        AtomicBoolean exceeded = new AtomicBoolean();
        AtomicLong waits = new AtomicLong();
        List<Thread> users = new ArrayList<>();
        assertThat(usage.tryAcquire(1000, 7)).isEqualTo(AcquireResult.ACQUIRED); // all threads start blocked
        for (int i = 0; i < 4; i++) {
            long seed = i;
            users.add(Thread.ofPlatform().start(() -> {
                SplittableRandom random = new SplittableRandom(seed);
                for (int round = 0; round < 20_000; round++) {
                    long bytes = 1 + random.nextInt(400);
                    AcquireResult attempt = usage.tryAcquire(bytes, 1);
                    if (attempt == AcquireResult.REJECTED_NOTIFY) {
                        home.tell();
                    }
                    if (attempt != AcquireResult.ACQUIRED) {
                        waits.incrementAndGet();
                        home.awaits(bytes);
                    }
                    if (usage.usedBytes() > 1000 || usage.usedMessages() > 7) {
                        exceeded.set(true);
                    }
                    if (usage.release(bytes, 1)) {
                        home.tell();
                    }
                }
            }));
        }
        while (waits.get() < users.size() && !Thread.currentThread().isInterrupted()) {
            Thread.onSpinWait();
        }
        assertThat(waits).hasValue(users.size());
        if (usage.release(1000, 7)) {
            home.tell();
        }
        for (Thread user : users) {
            user.join();
        }
        home.over = true;
        home.tell();
        keeper.join();
        assertThat(exceeded).isFalse();
        assertThat(usage.usedBytes()).isZero();
        assertThat(usage.usedMessages()).isZero();
        assertThat(usage.peakBytes()).isLessThanOrEqualTo(1000);
    }

    /** Serves waiters like a gate, and only when notified. */
    private final class HomeThread implements Runnable {

        private record Waiter(long bytes, LinkedBlockingQueue<Boolean> served) {}

        private static final Waiter LOOK = new Waiter(0, null);
        private final LinkedBlockingQueue<Waiter> inbox = new LinkedBlockingQueue<>();
        private final Queue<Waiter> line = new ArrayDeque<>();
        private volatile boolean over;

        void tell() {
            inbox.add(LOOK);
        }

        void awaits(long bytes) {
            LinkedBlockingQueue<Boolean> served = new LinkedBlockingQueue<>();
            inbox.add(new Waiter(bytes, served));
            try {
                served.take();
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }

        @Override
        public void run() {
            try {
                while (!over) {
                    Waiter next = inbox.take();
                    if (next != LOOK) {
                        line.add(next);
                        usage.setHasWaiters(true);
                    }
                    serve();
                }
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }

        private void serve() {
            usage.clearPendingWakeup();
            while (!line.isEmpty() && usage.tryAcquireForWaiter(line.peek().bytes(), 1)) {
                line.poll().served().add(true);
            }
            if (line.isEmpty()) {
                usage.setHasWaiters(false);
            }
        }
    }
}
