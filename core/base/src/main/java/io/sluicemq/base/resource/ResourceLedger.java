package io.sluicemq.base.resource;

import io.sluicemq.base.resource.ResourceUsage.HolderUsage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Records who holds how much of one resource, and applies the {@link SharingRule}. Holders use it through a
 * {@link Share}. A holder without usage takes no memory, and lowering the capacity revokes nothing.
 *
 * <p>Thread-safe. Every call takes one lock, so code that runs for each message should charge in blocks.
 */
public final class ResourceLedger {

    /** For each kind of holder in each virtual host. */
    private static final int REPORTED_HOLDERS = 5;

    private record Request(Holder holder, long amount) {}

    private record ReportGroup(@Nullable String virtualHost, Holder.Kind kind) implements Comparable<ReportGroup> {
        @Override
        public int compareTo(ReportGroup other) {
            return String.valueOf(virtualHost).compareTo(String.valueOf(other.virtualHost));
        }
    }

    private static final class Entry {

        final Holder holder;
        long used;
        /** The latest denied request of this holder, or of one of many below it. */
        @Nullable
        Request denied;

        Entry(Holder holder) {
            this.holder = holder;
        }
    }

    private final Resource resource;
    private final Map<Holder, Entry> entries = new HashMap<>();
    private final Map<Runnable, Request> waiters = new LinkedHashMap<>();
    private long capacity;
    private long used;
    private long denials;
    /** No waiter can fit before this amount has been released. */
    private long smallestDeficit;

    public ResourceLedger(Resource resource, long capacity) {
        this.resource = resource;
        this.capacity = withoutOverflow(capacity);
    }

    private static long withoutOverflow(long capacity) {
        return Math.min(capacity, Long.MAX_VALUE / 2);
    }

    public Resource resource() {
        return resource;
    }

    public Share share(Holder holder) {
        return new Share(this, holder);
    }

    public synchronized long capacity() {
        return capacity;
    }

    /** Changes the capacity, and wakes the waiters that then fit. */
    public void capacity(long amount) {
        List<Runnable> ready;
        synchronized (this) {
            long growth = withoutOverflow(amount) - capacity;
            capacity += growth;
            ready = takeReadyWaiters(growth);
        }
        ready.forEach(Runnable::run);
    }

    public synchronized long used() {
        return used;
    }

    synchronized long used(Holder holder) {
        Entry entry = entries.get(holder);
        return entry == null ? 0 : entry.used;
    }

    synchronized long headroom(Holder holder) {
        return SharingRule.headroom(holder, capacity - used, this::used);
    }

    synchronized long limit(Holder holder) {
        return used(holder) + headroom(holder);
    }

    /** Counts a denial that the caller has decided from {@link Share#headroom}. */
    public synchronized void countDenial() {
        denials++;
    }

    /** Ends the wait of a callback, if it has one. A concurrent release may still run it. */
    public synchronized void cancelWait(Runnable onAvailable) {
        waiters.remove(onAvailable);
    }

    boolean request(Holder holder, long amount, boolean acquire, @Nullable Runnable onAvailable) {
        if (acquire && amount <= 0) {
            adjust(holder, amount);
            return true;
        }
        synchronized (this) {
            long deficit = amount - headroom(holder);
            if (deficit > 0) {
                deny(new Request(holder, amount), deficit, onAvailable);
                return false;
            }
            if (onAvailable != null) {
                waiters.remove(onAvailable);
            }
            if (acquire) {
                add(holder, amount);
            }
            return true;
        }
    }

    private void deny(Request request, long deficit, @Nullable Runnable onAvailable) {
        denials++;
        if (onAvailable != null) {
            smallestDeficit = waiters.isEmpty() ? deficit : Math.min(smallestDeficit, deficit);
            waiters.put(onAvailable, request);
        }
        if (request.amount > share(request.holder).maxLimit()) {
            return; // the size of the request is the cause, and not the usage of its holder
        }
        for (Holder each = request.holder; each != null; each = each.parent()) {
            if (entries.get(each) instanceof Entry entry) {
                entry.denied = request;
                // One of many small holders may be missing from the report, and its parent is the cause.
                if (!(each.parent() instanceof Holder parent) || parent.kind() == Holder.Kind.VIRTUAL_HOST
                        || entry.used > used(parent) / 2) {
                    return;
                }
            }
        }
    }

    void adjust(Holder holder, long delta) {
        if (delta == 0) {
            return;
        }
        List<Runnable> ready;
        synchronized (this) {
            add(holder, delta);
            ready = takeReadyWaiters(-delta);
        }
        ready.forEach(Runnable::run);
    }

    private void add(Holder holder, long delta) {
        used += delta;
        for (Holder each = holder; each != null; each = each.parent()) {
            Entry entry = entries.computeIfAbsent(each, Entry::new);
            entry.used += delta;
            if (entry.used == 0) {
                entries.remove(each);
            }
        }
    }

    private List<Runnable> takeReadyWaiters(long released) {
        if (released <= 0 || waiters.isEmpty()) {
            return List.of();
        }
        smallestDeficit -= released;
        if (smallestDeficit > 0) {
            return List.of();
        }
        smallestDeficit = Long.MAX_VALUE;
        List<Runnable> ready = new ArrayList<>();
        waiters.forEach((callback, request) -> {
            long deficit = request.amount - headroom(request.holder);
            if (deficit <= 0) {
                ready.add(callback);
            } else {
                smallestDeficit = Math.min(smallestDeficit, deficit);
            }
        });
        ready.forEach(waiters::remove);
        return ready;
    }

    /** Returns the usage of the holders directly below {@code parent}, or at the top if it is null. Takes linear time. */
    public synchronized Map<Holder, Long> usageBelow(@Nullable Holder parent) {
        Map<Holder, Long> result = new HashMap<>();
        entries.forEach((holder, entry) -> {
            if (Objects.equals(holder.parent(), parent)) {
                result.put(holder, entry.used);
            }
        });
        return result;
    }

    /** Returns the state for metrics and {@code why}. Takes linear time. */
    public synchronized ResourceUsage usage() {
        Comparator<Entry> bySize = Comparator.<Entry>comparingLong(entry -> entry.used)
                .thenComparing(entry -> entry.holder.kind(), Comparator.reverseOrder())
                .thenComparing(entry -> entry.holder.name(), Comparator.reverseOrder());
        Map<ReportGroup, PriorityQueue<Entry>> groups = new HashMap<>();
        entries.forEach((holder, entry) -> {
            PriorityQueue<Entry> largest = groups.computeIfAbsent(
                    new ReportGroup(holder.nameOf(Holder.Kind.VIRTUAL_HOST), holder.kind()),
                    _ -> new PriorityQueue<>(bySize));
            largest.add(entry);
            if (largest.size() > REPORTED_HOLDERS) {
                largest.remove();
            }
        });
        return new ResourceUsage(resource, capacity, used, denials, groups.values().stream()
                .flatMap(PriorityQueue::stream).sorted(bySize.reversed()).map(this::usageOf).toList());
    }

    private HolderUsage usageOf(Entry entry) {
        if (entry.denied instanceof Request denied && denied.amount <= headroom(denied.holder)) {
            entry.denied = null;
        }
        long headroom = headroom(entry.holder);
        return new HolderUsage(entry.holder, entry.used, entry.used + headroom,
                !resource.evicts() && (headroom <= 0 || entry.denied != null));
    }
}
