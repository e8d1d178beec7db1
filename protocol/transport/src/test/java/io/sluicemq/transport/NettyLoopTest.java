package io.sluicemq.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.base.Loop;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

@ParameterizedClass
@MethodSource("available")
@Tag("full")
class NettyLoopTest {

    @Parameter
    private SocketIoBackend kind;

    private final TaskFailureHandler failures = new TaskFailureHandler();
    private NettyLoopGroup loops;
    private NettyLoop first;
    private NettyLoop second;

    static List<SocketIoBackend> available() {
        return IntStream.range(0, SocketIoBackend.values().length)
                .mapToObj(i -> SocketIoBackend.values()[i])
                .filter(SocketIoBackend::isAvailable)
                .toList();
    }

    @BeforeEach
    void start() {
        loops = new NettyLoopGroup(2, kind, failures, Duration.ofMillis(1), SocketBudget.unlimited());
        first = loops.loop(0);
        second = loops.loop(1);
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    @Test
    void shouldAssertItsOwner() throws Exception {
        assertThat(first.isCurrent()).isFalse();
        assertThatThrownBy(first::assertCurrent).isInstanceOf(IllegalStateException.class);
        assertThat(on(first, () -> first.isCurrent() && !second.isCurrent())).isTrue();
    }

    @Test
    void shouldSendABurstAcrossInOneBatchWithOneWakeUp() throws Exception {
        List<Integer> received = new ArrayList<>();
        var done = new CountDownLatch(1);
        long before = on(second, second::executed);
        first.execute(() -> {
            for (int i = 0; i < 200; i++) {
                int number = i;
                first.send(second, () -> received.add(number));
            }
            first.send(second, done::countDown);
        });

        assertThat(done.await(TestDeadline.SECONDS, SECONDS)).isTrue();
        long after = on(second, second::executed);
        assertThat(received).isEqualTo(IntStream.range(0, 200).boxed().toList());
        // One for the batch and one for this query.
        assertThat(after - before).isEqualTo(2);
    }

    @Test
    void shouldPreserveOrderAcrossIterations() throws Exception {
        List<Integer> received = Collections.synchronizedList(new ArrayList<>());
        var done = new CountDownLatch(1);
        for (int turn = 0; turn < 500; turn++) {
            int base = turn * 10;
            first.execute(() -> IntStream.range(base, base + 10)
                    .forEach(number -> first.send(second, () -> received.add(number))));
        }
        first.execute(() -> first.send(second, done::countDown));

        assertThat(done.await(TestDeadline.SECONDS, SECONDS)).isTrue();
        assertThat(received).isEqualTo(IntStream.range(0, 5000).boxed().toList());
    }

    @Test
    void shouldRunEndHooksAfterQueuedTasks() throws Exception {
        List<String> log = new ArrayList<>();
        var done = new CountDownLatch(1);
        first.execute(() -> {
            first.atIterationEnd(() -> log.add("hook"));
            log.add("task");
            first.execute(() -> {
                log.add("later task");
                first.atIterationEnd(done::countDown);
            });
        });

        assertThat(done.await(TestDeadline.SECONDS, SECONDS)).isTrue();
        assertThat(log).containsExactly("task", "hook", "later task");
    }

    @Test
    void shouldNotStarveTasksWithRepeatingHooks() throws Exception {
        var stop = new CountDownLatch(1);
        var again = new Runnable() {
            @Override
            public void run() {
                if (stop.getCount() > 0) {
                    first.atIterationEnd(this);
                }
            }
        };
        first.execute(() -> first.atIterationEnd(again));
        assertThat(on(first, () -> "still here")).isEqualTo("still here");
        stop.countDown();
    }

    @Test
    void shouldPollSocketsBetweenTheSlicesOfLongWork() {
        var slicesBeforePoll = new CompletableFuture<Integer>();
        var work = new Runnable() {
            int slices;

            @Override
            public void run() {
                slices++;
                for (long start = System.nanoTime();
                        System.nanoTime() - start < MILLISECONDS.toNanos(ShortWait.millis(3));) {
                    Thread.onSpinWait();
                }
                if (!slicesBeforePoll.isDone()) {
                    first.execute(this);
                }
            }
        };
        first.execute(() -> first.atIterationEnd(() -> {
            first.execute(work);
            // A hook that another hook adds runs after the next I/O poll.
            first.atIterationEnd(() -> slicesBeforePoll.complete(work.slices));
        }));
        assertThat(slicesBeforePoll.join()).isLessThanOrEqualTo(2);
    }

    @Test
    void shouldRecordAFailedTaskAndContinue() throws Exception {
        try (var log = new LogCapture()) {
            first.execute(() -> {
                throw new IllegalArgumentException("meant by the test");
            });
            first.execute(() -> first.schedule(0, () -> {
                throw new IllegalArgumentException("meant by the test, too");
            }));
            var later = new CountDownLatch(1);
            first.execute(() -> first.schedule(MILLISECONDS.toNanos(5), later::countDown));

            assertThat(later.await(TestDeadline.SECONDS, SECONDS)).isTrue();
            assertThat(failures.count()).isEqualTo(2);
            assertThat(log.withTrace()).hasSize(2);
        }
    }

    @Test
    void shouldNotRunACancelledTimer() throws Exception {
        List<String> log = new ArrayList<>();
        var done = new CountDownLatch(1);
        first.execute(() -> {
            Loop.Timer never = first.schedule(MILLISECONDS.toNanos(5), () -> log.add("never"));
            first.schedule(MILLISECONDS.toNanos(20), done::countDown);
            never.cancel();
        });

        assertThat(done.await(TestDeadline.SECONDS, SECONDS)).isTrue();
        assertThat(log).isEmpty();
    }

    @Test
    void shouldRejectTasksAfterClose() throws Exception {
        on(first, () -> first.schedule(SECONDS.toNanos(3600), () -> {}));
        on(second, () -> true);

        loops.close();
        assertThat(first.eventLoop().isTerminated()).as("terminated despite a pending timer").isTrue();
        assertThatThrownBy(() -> first.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
    }

    @Test
    void shouldNotReportATaskWhoseTargetHasShutDown() throws Exception {
        second.eventLoop().shutdownGracefully(0, 0, SECONDS).sync();
        first.execute(() -> second.execute(() -> {}));
        assertThat(on(first, failures::count)).isZero();
    }

    @Test
    void shouldExcuseOnlyTheRejectedTasksOfConnectionsDuringAShutdown() throws Exception {
        TaskFailureHandler ofConnections = first.failures();
        ofConnections.record(new RejectedExecutionException("meant by the test"));
        assertThat(failures.count()).isOne();

        second.eventLoop().shutdownGracefully(0, 0, SECONDS).sync();
        ofConnections.runGuarded(() -> second.execute(() -> {}));
        assertThat(failures.count()).isOne();

        ofConnections.record(new IllegalStateException("meant by the test"));
        assertThat(failures.count()).isEqualTo(2);
        assertThat(failures.last()).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void shouldRunQueuedTasksBeforeClosing() {
        List<Integer> done = Collections.synchronizedList(new ArrayList<>());
        for (int i = 0; i < 1000; i++) {
            int number = i;
            first.execute(() -> done.add(number));
        }
        loops.close();
        assertThat(done).hasSize(1000);
    }

    private static <T> T on(Loop loop, Supplier<T> work) throws Exception {
        var result = new CompletableFuture<T>();
        loop.execute(() -> result.complete(work.get()));
        return result.get(TestDeadline.SECONDS, SECONDS);
    }
}
