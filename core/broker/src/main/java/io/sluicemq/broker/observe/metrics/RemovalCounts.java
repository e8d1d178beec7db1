package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.message.RemovalReason;
import java.util.EnumMap;
import java.util.Map;

/** Numbers of removed messages by reason. Not thread-safe. */
@SuppressWarnings("EnumOrdinal") // an EnumMap would box on every acknowledgement
public final class RemovalCounts {

    private static final RemovalReason[] REASONS = RemovalReason.values();

    private final long[] counts = new long[REASONS.length];

    public void add(RemovalReason reason, long messages) {
        counts[reason.ordinal()] += messages;
    }

    public long get(RemovalReason reason) {
        return counts[reason.ordinal()];
    }

    /** Returns a copy without the reasons that have not occurred. */
    public Map<RemovalReason, Long> toMap() {
        Map<RemovalReason, Long> map = new EnumMap<>(RemovalReason.class);
        for (RemovalReason reason : REASONS) {
            if (get(reason) > 0) {
                map.put(reason, get(reason));
            }
        }
        return map;
    }
}
