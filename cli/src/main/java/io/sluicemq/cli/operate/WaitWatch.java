package io.sluicemq.cli.operate;

import io.sluicemq.cli.admin.AddressAnswer;
import io.sluicemq.cli.admin.WhyText;
import io.sluicemq.cli.http.Access;
import io.sluicemq.cli.http.Api;
import io.sluicemq.cli.http.ApiRefused;
import io.sluicemq.cli.http.ApiUnreachable;
import io.sluicemq.cli.text.Printable;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Tells the user, once, why a request is blocked by flow control. The command thread marks the start and end of each
 * request; a background thread detects the delay and queries {@code /api/why}.
 */
final class WaitWatch implements AutoCloseable {

    static final Duration PATIENCE = Duration.ofMillis(1_500);

    private static final long NOTHING_UNDER_WAY = 0;

    private final Access access;
    private final Map<String, String> subject;
    private final String otherwise;
    private final PrintWriter err;
    private final long patienceNanos;
    private final ScheduledExecutorService looking = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("sluicemq-waiting").factory());
    private volatile long sinceNanos = NOTHING_UNDER_WAY;
    private volatile String known;

    /**
     * @param queue the target queue; null when publishing to an exchange
     * @param otherwise printed if the broker reports no reason; empty to print nothing
     */
    WaitWatch(Access access, String queue, String otherwise, PrintWriter err, Duration patience) {
        this.access = access;
        this.subject = queue == null ? Map.of() : Map.of("subject", queue);
        this.otherwise = otherwise;
        this.err = err;
        this.patienceNanos = patience.toNanos();
        long every = Math.max(1, patienceNanos / 2);
        looking.scheduleWithFixedDelay(this::look, every, every, TimeUnit.NANOSECONDS);
    }

    void begin() {
        long now = System.nanoTime();
        sinceNanos = now == NOTHING_UNDER_WAY ? 1 : now;
    }

    void end() {
        sinceNanos = NOTHING_UNDER_WAY;
    }

    private void look() {
        long since = sinceNanos;
        if (known != null || since == NOTHING_UNDER_WAY || System.nanoTime() - since < patienceNanos) {
            return;
        }
        String reason = asked();
        if (looking.isShutdown() || reason.isEmpty() && otherwise.isEmpty()) {
            return; // closed during the query, or nothing to report yet
        }
        known = reason;
        err.println((Terminal.isThere() ? "\r\u001b[K" : "") + Printable.text(reason.isEmpty()
                ? "waiting: " + otherwise
                        : "blocked: " + reason + "; see 'sluicemq why'"));
    }

    /** Returns why the request was blocked; empty if unknown. */
    String reason() {
        String reason = known;
        return reason == null || reason.isEmpty() ? asked() : reason;
    }

    private String asked() {
        try (Api api = new Api(access)) {
            return WhyText.full(
                    AddressAnswer.overHttp(api.get(Api.path("why"), subject)), api.virtualHost(),
                    subject.get("subject"));
        } catch (ApiRefused | ApiUnreachable e) {
            return ""; // best effort: the query needs a role, and the request reports its own failure
        }
    }

    @Override
    public void close() {
        looking.shutdownNow();
    }
}
