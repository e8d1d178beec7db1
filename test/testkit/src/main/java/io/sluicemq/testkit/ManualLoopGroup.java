package io.sluicemq.testkit;

import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.base.TouchedEntries;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/**
 * A group of {@link ManualLoop}s with one virtual clock, driven deterministically by the test thread. At most one loop
 * is current, and time moves only in {@link #advance} and {@link #passTime}. Not thread-safe.
 */
public final class ManualLoopGroup {

    /** The entries that one holder may touch in one iteration, which stand for 20 ms. See {@link TouchedEntries}. */
    public static final int MAX_TOUCHED_ENTRIES = 20_000;

    /** The number of iterations after which a call reports a livelock. */
    private static final int MAX_ITERATIONS = 1_000_000;

    private static final long WALL_CLOCK_START_MILLIS = 1_767_225_600_000L; // 2026-01-01T00:00:00Z
    private static final long START_NANOS = 1_000_000_000L;

    private final List<ManualLoop> loops = new ArrayList<>();
    private final TaskFailureHandler failures = new TaskFailureHandler();
    private long nanoTime = START_NANOS;
    private long wallClockStepMillis;
    private ManualLoop current;
    private long expectedFailures;
    private BooleanSupplier idleWork = () -> false;
    private LongSupplier meter = () -> 0;
    private long metered;
    private long hops;

    public ManualLoopGroup(int count) {
        for (int i = 0; i < count; i++) {
            loops.add(new ManualLoop(this, i));
        }
    }

    public ManualLoop get(int index) {
        return loops.get(index);
    }

    public int size() {
        return loops.size();
    }

    /** Enforces {@link #MAX_TOUCHED_ENTRIES} from now on. The test must then pace its own requests, as a connection does. */
    public ManualLoopGroup boundTouchedEntries() {
        loops.forEach(loop -> loop.work().bound());
        return this;
    }

    /** Adds work of other threads that {@code runAll} runs when the loops are idle. It returns whether it had any. */
    public void whenIdle(BooleanSupplier work) {
        BooleanSupplier earlier = idleWork;
        idleWork = () -> earlier.getAsBoolean() || work.getAsBoolean();
    }

    /** Runs the loops round-robin until all are idle, without advancing time. */
    public void runAll() {
        int iterations = 0;
        boolean ran = true;
        while (ran || idleWork.getAsBoolean()) {
            ran = false;
            for (ManualLoop loop : loops) {
                if (loop.isReady()) {
                    loop.runIteration();
                    iterations = countIteration(iterations);
                    ran = true;
                }
            }
        }
    }

    /** Like {@link #runAll()}, with a reproducible random schedule. */
    public void runAll(RandomGenerator random) {
        int iterations = 0;
        do {
            for (List<ManualLoop> ready = readyLoops(); !ready.isEmpty(); ready = readyLoops()) {
                ready.get(random.nextInt(ready.size())).runIteration();
                iterations = countIteration(iterations);
            }
        } while (idleWork.getAsBoolean());
    }

    /** Runs ready work, then advances time, stopping at each timer to run it and the work it causes. */
    public void advance(long nanos) {
        long end = nanoTime + nanos;
        runAll();
        for (long next = nextDeadline(end); next < end; next = nextDeadline(end)) {
            nanoTime = next;
            runAll();
        }
        nanoTime = end;
        runAll();
    }

    /** Advances time without running anything. */
    public void passTime(long nanos) {
        nanoTime += nanos;
    }

    public long nanoTime() {
        return nanoTime;
    }

    public long currentTimeMillis() {
        return WALL_CLOCK_START_MILLIS + (nanoTime - START_NANOS) / 1_000_000 + wallClockStepMillis;
    }

    /** Sets the wall clock forward, or back if negative. Timers and the monotonic clock are not affected. */
    public void stepWallClock(long millis) {
        wallClockStepMillis += millis;
    }

    /** Returns the task failures. Any beyond {@link #expectFailures} fail the test with an {@link AssertionError}. */
    public TaskFailureHandler failures() {
        return failures;
    }

    /** Allows {@code count} more tasks to throw. */
    public void expectFailures(int count) {
        expectedFailures += count;
    }

    /** Returns the number of tasks that the loops have received from other loops and threads. */
    public long hops() {
        return hops;
    }

    /** Sets a counter, such as the thread's allocated bytes, whose increase during iterations is {@link #metered}. */
    public void meter(LongSupplier counter) {
        meter = counter;
    }

    public long metered() {
        return metered;
    }

    void countHops(int count) {
        hops += count;
    }

    ManualLoop current() {
        return current;
    }

    /** Runs {@code work} with {@code loop} current. */
    void enter(ManualLoop loop, Runnable work) {
        if (current != null) {
            throw new IllegalStateException("loop " + current.index() + " is in an iteration; cannot run loop "
                    + loop.index() + " inside it. Use send, then drive the loops from the test");
        }
        current = loop;
        IntConsumer outer = TouchedEntries.observe(loop.work());
        long before = meter.getAsLong();
        try {
            work.run();
        } finally {
            metered += meter.getAsLong() - before;
            current = null;
            TouchedEntries.observe(outer);
        }
        loop.work().endIteration();
        if (failures.count() > expectedFailures) {
            throw new AssertionError("a task failed on loop " + loop.index(), failures.last());
        }
    }

    private List<ManualLoop> readyLoops() {
        return loops.stream().filter(ManualLoop::isReady).toList();
    }

    private long nextDeadline(long end) {
        long next = end;
        for (ManualLoop loop : loops) {
            next = Math.min(next, loop.nextDeadline());
        }
        return next;
    }

    private static int countIteration(int iterations) {
        if (iterations == MAX_ITERATIONS) {
            throw new AssertionError("the event loops are still busy after " + MAX_ITERATIONS + " iterations");
        }
        return iterations + 1;
    }
}
