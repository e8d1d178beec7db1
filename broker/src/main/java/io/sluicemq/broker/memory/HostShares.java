package io.sluicemq.broker.memory;

import io.sluicemq.base.SharedBudget.Share;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/** One virtual host's share of every {@link Budget}. Thread-safe. */
public final class HostShares {

    private final Map<Budget, Share> shares = new EnumMap<>(Budget.class);

    public HostShares(MemoryBudget memory) {
        for (Budget budget : Budget.values()) {
            shares.put(budget, memory.of(budget).open());
        }
    }

    public Share of(Budget budget) {
        return Objects.requireNonNull(shares.get(budget));
    }

    /** Returns the guarantees of a deleted virtual host to the others. */
    public void close() {
        shares.values().forEach(Share::close);
    }
}
