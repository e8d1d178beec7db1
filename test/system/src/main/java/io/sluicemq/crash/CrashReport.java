package io.sluicemq.crash;

import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.LongAdder;
import java.util.regex.Pattern;

/** Thread-safe event counts and faults of a crash campaign. */
final class CrashReport {

    /** Faults are of one kind if they differ only in numbers. */
    private static final int MAX_FAULTS_PER_KIND = 5;
    private static final Pattern NUMBERS = Pattern.compile("\\d+");

    private final Map<String, LongAdder> counts = new ConcurrentHashMap<>();
    private final Map<String, CountDownLatch> awaited = new ConcurrentHashMap<>();
    private final Map<String, List<String>> faults = new LinkedHashMap<>();
    private final Map<String, Long> faultCounts = new HashMap<>();

    void count(String text) {
        count(text, 1);
    }

    void count(String text, long times) {
        counts.computeIfAbsent(text, key -> new LongAdder()).add(times);
        CountDownLatch latch = awaited.remove(text);
        if (latch != null) {
            latch.countDown();
        }
    }

    /** Returns a latch that opens when the event is next counted. */
    CountDownLatch next(String text) {
        return awaited.computeIfAbsent(text, key -> new CountDownLatch(1));
    }

    Map<String, Long> counts() {
        Map<String, Long> sums = new TreeMap<>();
        counts.forEach((text, count) -> sums.put(text, count.sum()));
        return sums;
    }

    synchronized void fault(String text) {
        String kind = NUMBERS.matcher(text).replaceAll("0");
        List<String> kept = faults.computeIfAbsent(kind, key -> new ArrayList<>());
        if (kept.size() < MAX_FAULTS_PER_KIND) {
            kept.add(text);
        }
        faultCounts.merge(kind, 1L, Long::sum);
    }

    /** Returns the first faults of each kind and a count of the rest. */
    synchronized List<String> faults() {
        List<String> all = new ArrayList<>();
        faults.forEach((kind, kept) -> {
            all.addAll(kept);
            long more = faultCounts.get(kind) - kept.size();
            if (more > 0) {
                all.add("and " + more + " similar faults");
            }
        });
        return all;
    }

    void print(PrintStream out) {
        counts().forEach((text, count) -> out.printf("%,12d  %s%n", count, text));
        faults().forEach(fault -> out.println("FAULT: " + fault));
    }

    synchronized long faultCount() {
        return faultCounts.values().stream().mapToLong(Long::longValue).sum();
    }
}
