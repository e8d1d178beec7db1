package io.sluicemq.benchmark;

import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** Prints the tables of the link benchmark and collects the targets that SluiceMQ misses. */
final class BridgeResults {

    static final Duration TIMEOUT = Duration.ofSeconds(90);

    private final PrintStream out;
    private final List<String> misses = new ArrayList<>();

    BridgeResults(PrintStream out) {
        this.out = out;
    }

    void table(String... headings) {
        out.println();
        row((Object[]) headings);
        out.println("| --- ".repeat(headings.length) + "|");
    }

    void row(Object... cells) {
        for (Object cell : cells) {
            out.print("| " + (cell instanceof Double number ? String.format(Locale.ROOT, "%.2f", number) : cell) + " ");
        }
        out.println("|");
    }

    void require(boolean met, String target) {
        if (!met) {
            misses.add(target);
        }
    }

    /** Prints the verdict and returns the exit code. */
    int finish() {
        out.println();
        misses.forEach(target -> out.println("MISSED: " + target));
        if (misses.isEmpty()) {
            out.println("All targets were met.");
        }
        return misses.isEmpty() ? 0 : 1;
    }

    static double median(List<Double> samples) {
        List<Double> sorted = samples.stream().sorted().toList();
        return (sorted.get(sorted.size() / 2) + sorted.get((sorted.size() - 1) / 2)) / 2;
    }

    static double secondsSince(long startNanos) {
        return (System.nanoTime() - startNanos) / 1e9;
    }

    static void await(String description, Callable<Boolean> condition) throws Exception {
        long start = System.nanoTime();
        while (!condition.call()) {
            if (System.nanoTime() - start > TIMEOUT.toNanos()) {
                throw new BenchmarkTargetException("timed out waiting until " + description);
            }
            Thread.sleep(50);
        }
    }

    static <T> Future<T> inBackground(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        Thread.ofPlatform().daemon().start(task);
        return task;
    }
}
