package io.sluicemq.broker.settings;

import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;

/**
 * The message history of one address pattern, and the definitions of its two streams.
 *
 * @param key a hash of the pattern
 */
public record HistorySettings(int key, String pattern, long maxAgeMillis, long maxBytes) {
    private static final String PREFIX = QueueKind.HISTORY.reservedName();

    private static final Duration DEFAULT_AGE = Duration.ofDays(1);
    private static final long DEFAULT_BYTES = 1L << 30;
    private static final int EVENT_PART_DIVISOR = 3;
    private static final int GRACE_DIVISOR = 10;

    static boolean isSetBy(AddressRule rule) {
        return rule.has(AddressConfigKeys.HISTORY_MAX_AGE) || rule.has(AddressConfigKeys.HISTORY_MAX_SIZE);
    }

    /** The age of the result is 0 if the rule turns the history off. */
    static HistorySettings of(AddressRule rule) {
        return new HistorySettings((int) DuplicateId.of(rule.match()).low(), rule.match(),
                rule.find(AddressConfigKeys.HISTORY_MAX_AGE).orElse(DEFAULT_AGE).toMillis(),
                rule.find(AddressConfigKeys.HISTORY_MAX_SIZE).orElse(DEFAULT_BYTES));
    }

    /**
     * Returns for how long the streams keep an entry beyond the history's age. A message that leaves its queue within
     * this time needs no second copy to outlive its removal by that age.
     */
    public long graceMillis() {
        return maxAgeMillis / GRACE_DIVISOR;
    }

    /** Returns the size of the largest backlog that a purge saves. Each stream has space for that much. */
    public long maxSavedBytes() {
        return maxBytes / EVENT_PART_DIVISOR;
    }

    public QueueSpec messageStream() {
        return stream(".messages");
    }

    public QueueSpec eventStream() {
        return stream(".events");
    }

    private QueueSpec stream(String suffix) {
        return new QueueSpec(PREFIX + HexFormat.of().toHexDigits(key) + suffix, true, false, false,
                Map.of("x-queue-type", "stream"), QueueKind.HISTORY);
    }

    /** Returns the retention arguments of one of its streams, and none for any other queue. */
    Map<String, Object> retentionOf(String queue) {
        boolean events = queue.equals(eventStream().name());
        long eventBytes = maxBytes / EVENT_PART_DIVISOR;
        return events || queue.equals(messageStream().name())
                ? Map.of("x-max-age", Math.ceilDiv(maxAgeMillis + graceMillis(), 1000) + "s",
                        "x-max-length-bytes", events ? eventBytes : maxBytes - eventBytes)
                : Map.of();
    }
}
