package io.sluicemq.testkit;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * The only way in which tests read a broker's metrics. The broker reuses a collection for one second, so a plain request
 * can miss what the test has just done, and can satisfy a negative assertion with an old value. Thread-safe.
 */
public final class MetricsAssertions {

    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** Each collection has its own duration in nanoseconds, which therefore identifies it. */
    private static final String DURATION = "sluicemq_scrape_duration_seconds";
    private static final Set<String> SEEN_COLLECTIONS = ConcurrentHashMap.newKeySet();

    /** Sends a GET request to the broker. */
    public interface HttpGet {
        /** Returns the response's body, which may follow its status. */
        String send(String path) throws Exception;
    }

    private MetricsAssertions() {}

    /** Like {@link #awaitMetrics(HttpGet, Duration, Consumer)}, with the {@link TestDeadline}. */
    public static String awaitMetrics(HttpGet http, Consumer<String> assertion) {
        return awaitMetrics(http, TestDeadline.DURATION, assertion);
    }

    /**
     * Scrapes on the calling thread until metrics that were collected after this call satisfy the assertion, and returns
     * them. Fails after the timeout, or at once if a request fails.
     */
    static String awaitMetrics(HttpGet http, Duration timeout, Consumer<String> assertion) {
        long deadline = System.nanoTime() + timeout.toNanos();
        AssertionError failure = new AssertionError("the broker has returned only cached metrics for " + timeout);
        while (true) {
            String scrape = scrape(http);
            // A cluster's follower has no collection, and caches nothing.
            if (textOf(scrape, DURATION).map(SEEN_COLLECTIONS::add).orElse(true)) {
                try {
                    assertion.accept(scrape);
                    return scrape;
                } catch (AssertionError e) {
                    failure = e;
                }
            }
            if (System.nanoTime() - deadline > 0) {
                throw failure;
            }
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
        }
    }

    /** Returns the value of a series such as {@code up} or <code>up{job="a"}</code>, and fails if it is absent. */
    public static double valueOf(String scrape, String series) {
        return Double.parseDouble(
                textOf(scrape, series).orElseThrow(() -> new AssertionError("the scrape has no series " + series)));
    }

    private static Optional<String> textOf(String scrape, String series) {
        return scrape.lines().filter(line -> line.startsWith(series + " ")).findFirst()
                .map(line -> line.substring(series.length() + 1));
    }

    private static String scrape(HttpGet http) {
        try {
            return http.send("/metrics");
        } catch (Exception e) {
            throw new AssertionError("the metrics could not be read", e);
        }
    }
}
