package io.sluicemq.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Simulates client traffic patterns in virtual time, with zero processing cost. */
class SocketReadCoalescerTest {

    private static final long MILLISECOND = 1_000_000;
    static final long SECOND = 1_000 * MILLISECOND;

    /** A simulated client. */
    interface Peer {
        /** Returns the number of commands available at this time; reading them also responds to them. */
        int read(long now);

        /** Returns the arrival time of the next command. */
        long next();
    }

    /** Sends at a fixed rate without waiting for responses. */
    static final class PipeliningPeer implements Peer {

        private final long gap;
        private long sent;

        PipeliningPeer(int perMillisecond) {
            gap = MILLISECOND / perMillisecond;
        }

        @Override
        public int read(long now) {
            int count = (int) ((now - sent) / gap);
            sent += count * gap;
            return count;
        }

        @Override
        public long next() {
            return sent + gap;
        }
    }

    /** Sends a batch, then waits one round trip for the response. */
    static final class SynchronousPeer implements Peer {

        private final int window;
        private final long roundTrip;
        private long arrival;

        SynchronousPeer(int window, long roundTrip) {
            this.window = window;
            this.roundTrip = roundTrip;
            this.arrival = roundTrip;
        }

        @Override
        public int read(long now) {
            if (now < arrival) {
                return 0;
            }
            arrival = now + roundTrip;
            return window;
        }

        @Override
        public long next() {
            return arrival;
        }
    }

    /** Keeps a limited number of commands in flight. */
    private static final class WindowedPeer implements Peer {

        private final int window;
        private final long gap;
        private final long latency;
        private final Deque<Long> responses = new ArrayDeque<>();
        private long sent;
        private int unread;

        WindowedPeer(int window, long gap, long latency) {
            this.window = window;
            this.gap = gap;
            this.latency = latency;
        }

        private void send(long until) {
            while (sent + gap <= until) {
                if (unread + responses.size() == window && (responses.isEmpty() || responses.getFirst() > sent + gap)) {
                    if (responses.isEmpty() || responses.getFirst() > until) {
                        return;
                    }
                    sent = responses.removeFirst();
                    continue;
                }
                while (!responses.isEmpty() && responses.getFirst() <= sent + gap) {
                    responses.removeFirst();
                }
                sent += gap;
                unread++;
            }
        }

        @Override
        public int read(long now) {
            send(now);
            int count = unread;
            for (; unread > 0; unread--) {
                responses.addLast(now + latency);
            }
            return count;
        }

        @Override
        public long next() {
            return unread > 0 ? sent : unread + responses.size() < window ? sent + gap : responses.getFirst() + gap;
        }
    }

    /** One simulation and its results. */
    static final class Run {

        private final Peer[] peers;
        private final SocketReadCoalescer coalescer;
        private final int[] seen;
        private long now;
        private long delayed;
        long commands;
        private long iterations;
        long maxDelay;
        boolean cpuSaturated = true;

        Run(long limit, Peer... peers) {
            this.peers = peers;
            coalescer = new SocketReadCoalescer(limit, () -> cpuSaturated, 0);
            seen = new int[peers.length];
        }

        Run until(long end) {
            delayed = 0;
            commands = 0;
            iterations = 0;
            while (now < end) {
                long delay = coalescer.nextDelayNanos(now);
                maxDelay = Math.max(maxDelay, delay);
                delayed += delay;
                now += delay;
                long first = Long.MAX_VALUE;
                for (Peer peer : peers) {
                    first = Math.min(first, peer.next());
                }
                now = Math.max(now, first);
                iterations++;
                for (int i = 0; i < seen.length; i++) {
                    int count = peers[i].read(now);
                    if (count > 0) {
                        seen[i] = coalescer.onRead(count, seen[i]);
                        commands += count;
                    }
                }
            }
            return this;
        }
    }

    @Test
    void shouldDelayOnlyWhileTheCpuIsSaturated() {
        Run run = new Run(MILLISECOND, new PipeliningPeer(5));
        run.cpuSaturated = false;
        assertThat(run.until(SECOND).delayed).isZero();
        run.cpuSaturated = true;
        assertThat(run.until(2 * SECOND).delayed).isPositive();
        run.cpuSaturated = false;
        assertThat(run.until(4 * SECOND).until(5 * SECOND).delayed).isZero();
    }

    @Test
    void shouldStaySaturatedWhenDelaysLowerTheLoad() {
        CpuLoadMonitor monitor = new CpuLoadMonitor();
        assertThat(Stream.of(0.7, 0.9, 0.7, 0.9, 0.9, 0.75, 0.67, 0.75).map(monitor::update))
                .containsExactly(false, false, false, false, true, true, false, false);
        assertThat(monitor.update(-1)).as("unknown load").isTrue();
    }

    @Test
    void shouldBatchReadsOfAPipeliningPeer() {
        Run run = new Run(MILLISECOND, new PipeliningPeer(20)).until(2 * SECOND).until(4 * SECOND);
        assertThat(run.commands).isBetween(39_900L, 40_100L);
        assertThat(run.iterations).isLessThan(run.commands / 10);
    }

    @Test
    void shouldBatchReadsOfManyPipeliningPeers() {
        Run run =
                new Run(MILLISECOND, new PipeliningPeer(5), new PipeliningPeer(6), new PipeliningPeer(7)).until(SECOND)
                        .until(2 * SECOND);
        assertThat(run.iterations).isLessThan(run.commands / 8);
    }

    @Test
    void shouldNotSlowDownASynchronousPeer() {
        Run without = new Run(0, new SynchronousPeer(1, 100_000)).until(10 * SECOND);
        Run with = new Run(MILLISECOND, new SynchronousPeer(1, 100_000)).until(10 * SECOND);
        assertThat(without.commands).isEqualTo(100_000);
        assertThat(with.commands).isGreaterThan(98_000);
    }

    /** Models transactions of ten messages. */
    @Test
    void shouldNotSlowDownAPeerWithSynchronousBatches() {
        Run with = new Run(
                MILLISECOND, new SynchronousPeer(2, 200_000), new SynchronousPeer(2, 150_000),
                new SynchronousPeer(2, 180_000))
                .until(10 * SECOND);
        Run without = new Run(
                0, new SynchronousPeer(2, 200_000), new SynchronousPeer(2, 150_000), new SynchronousPeer(2, 180_000))
                .until(10 * SECOND);
        assertThat(with.commands).isGreaterThan(without.commands * 95 / 100);
    }

    /** With this window, 1 ms delays would cost most of the throughput. */
    @Test
    @Tag("full")
    void shouldNotSlowDownAPeerWithASmallWindow() {
        for (int window : new int[] {5, 10, 20, 40, 80}) {
            for (long gap : new long[] {10_000, 20_000, 50_000, 100_000}) {
                Run without = new Run(0, new WindowedPeer(window, gap, 100_000)).until(3 * SECOND);
                Run with = new Run(MILLISECOND, new WindowedPeer(window, gap, 100_000)).until(3 * SECOND);
                assertThat(with.commands)
                        .as("a window of %d, a command each %d ns", window, gap)
                        .isGreaterThan(without.commands * 88 / 100);
            }
        }
    }

    @Test
    void shouldDelayOnlyWhileAPeerIsPipelining() {
        PipeliningPeer streaming = new PipeliningPeer(20);
        Run run = new Run(MILLISECOND, streaming).until(2 * SECOND);
        assertThat(run.delayed).isGreaterThan(SECOND);
        run.peers[0] = new SynchronousPeer(1, 100_000);
        run.until(run.now + SECOND).until(run.now + SECOND);
        assertThat(run.commands).isGreaterThan(9_500);
    }

    @Test
    void shouldNotDelayAtLowRates() {
        Run run = new Run(MILLISECOND, new PipeliningPeer(2), new PipeliningPeer(1)).until(5 * SECOND);
        assertThat(run.delayed).isZero();
    }

    @Test
    void shouldNotDelayWhenDisabled() {
        assertThat(new Run(0, new PipeliningPeer(100)).until(SECOND).delayed).isZero();
    }

    @Test
    void shouldNotDelayForReadsWithoutCommands() {
        SocketReadCoalescer coalescer = new SocketReadCoalescer(MILLISECOND, () -> true, 0);
        int seen = 0;
        long delayed = 0;
        for (long now = 0; now < SECOND; now += MILLISECOND / 10) {
            seen = coalescer.onRead(0, seen);
            delayed += coalescer.nextDelayNanos(now);
        }
        assertThat(delayed).isZero();
    }

    @Test
    void shouldNotDelayForABurstAfterALongIdleTime() {
        SocketReadCoalescer coalescer = new SocketReadCoalescer(MILLISECOND, () -> true, 0);
        long week = 7 * 24 * 3_600 * SECOND;
        coalescer.nextDelayNanos(MILLISECOND * 8);
        for (int peer = 0; peer < 3_000; peer++) {
            coalescer.onRead(1, 0);
        }
        assertThat(coalescer.nextDelayNanos(2 * week)).isZero();
    }
}
