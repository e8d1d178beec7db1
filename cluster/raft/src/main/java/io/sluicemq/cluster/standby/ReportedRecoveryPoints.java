package io.sluicemq.cluster.standby;

import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The recovery points that standbys have reported to their source, by the subject of their certificates. A source cannot
 * verify a report, so the oldest counts: a caller can raise a false alert, but cannot hide the lag of another. Thread-safe.
 */
final class ReportedRecoveryPoints {

    static final int MAX_IDENTITIES = 16;

    /** The age at which the alert fires. */
    static final long STALE_MILLIS = 60_000;

    private final Map<String, Long> pointsMillis = new HashMap<>();

    /** A new identity is ignored while the table is full, so that it cannot displace one that lags. */
    synchronized void report(String identity, long pointMillis) {
        if (pointsMillis.size() < MAX_IDENTITIES || pointsMillis.containsKey(identity)) {
            pointsMillis.merge(identity, pointMillis, Math::max);
        }
    }

    /** Empty until a standby has reported a copy. */
    synchronized OptionalLong oldestMillis() {
        return pointsMillis.values().stream().mapToLong(Long::longValue).min();
    }

    /** Forgets the standbys that have been retired. One that only lags returns with its next report. */
    synchronized void forgetStale(long nowMillis) {
        pointsMillis.values().removeIf(point -> nowMillis - point > STALE_MILLIS);
    }
}
