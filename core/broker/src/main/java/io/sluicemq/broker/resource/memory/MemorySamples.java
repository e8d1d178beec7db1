package io.sluicemq.broker.resource.memory;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.ResourceLedger;
import java.util.HashMap;
import java.util.Map;

/**
 * One loop's part of the ledger of message memory. The usage of queues and connections is sampled, and only during an
 * alarm, so that a message normally costs no access to the ledger.
 */
@LoopOwned
final class MemorySamples {

    private final ResourceLedger ledger;
    private Map<Holder, Long> samples = new HashMap<>();
    private boolean changed;

    MemorySamples(ResourceLedger ledger) {
        this.ledger = ledger;
    }

    int size() {
        return samples.size();
    }

    void set(Holder holder, long bytes) {
        Long previous = samples.put(holder, bytes);
        adjust(holder, previous == null ? bytes : bytes - previous);
    }

    /** Replaces all samples, and keeps the map. */
    void replace(Map<Holder, Long> current) {
        samples.forEach((holder, bytes) -> adjust(holder, current.containsKey(holder) ? 0 : -bytes));
        current.forEach((holder, bytes) -> adjust(holder, bytes - samples.getOrDefault(holder, 0L)));
        samples = current;
    }

    private void adjust(Holder holder, long deltaBytes) {
        ledger.share(holder).acquire(deltaBytes);
        changed |= deltaBytes != 0;
    }

    /** Returns whether a sample has changed since the previous call. */
    boolean takeChanged() {
        boolean result = changed;
        changed = false;
        return result;
    }

    /**
     * Sets what the holders can still use. Memory that no sample contains, such as the index of a ring, is assumed to
     * grow in proportion to the samples, so it takes its part of the free memory.
     */
    void setFree(long freeBytes, long usedBytes) {
        long sampled = ledger.used();
        ledger.capacity(sampled + (long) (freeBytes * Math.min(1, (double) sampled / usedBytes)));
    }
}
