package io.sluicemq.base.resource;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;

/** The resources that metrics and {@code why} report. The process has one registry, and each engine one. Thread-safe. */
public final class ResourceRegistry {

    private final Map<Resource, Supplier<ResourceUsage>> sources = new ConcurrentSkipListMap<>();

    /** Creates and registers the ledger of a resource. */
    public ResourceLedger newLedger(Resource resource, long capacity) {
        ResourceLedger ledger = new ResourceLedger(resource, capacity);
        register(resource, ledger::usage);
        return ledger;
    }

    /** Sets or replaces the source of a resource's state. It is called on any thread, and must not block. */
    public void register(Resource resource, Supplier<ResourceUsage> source) {
        sources.put(resource, source);
    }

    /** Returns the state of each registered resource, in the order of {@link Resource}. */
    public List<ResourceUsage> usage() {
        return sources.values().stream().map(Supplier::get).toList();
    }
}
