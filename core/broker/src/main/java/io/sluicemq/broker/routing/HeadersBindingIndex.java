package io.sluicemq.broker.routing;

import static java.util.Objects.requireNonNull;

import io.sluicemq.broker.routing.collection.PersistentMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The bindings of a headers exchange, indexed by header name and value. An {@code any} binding is indexed under each
 * criterion, an {@code all} binding only under the criterion with the fewest entries.
 *
 * @param always targets of the bindings that match every message
 * @param buckets all other bindings, by header name
 */
record HeadersBindingIndex<Q>(BindingTargets<Q> always, PersistentMap<String, Bucket<Q>> buckets)
        implements BindingIndex<Q> {

    record Entry<Q>(HeaderCriteria criteria, Binding binding, @Nullable Q queue) {}

    /** The candidate bindings for one header, by presence and by normalized value. */
    record Bucket<Q>(
            PersistentMap<Binding, Entry<Q>> present, PersistentMap<Object, PersistentMap<Binding, Entry<Q>>> byValue) {

        static <Q> Bucket<Q> empty() {
            return new Bucket<>(PersistentMap.empty(), PersistentMap.empty());
        }

        /** A null value selects the presence-only bindings. */
        PersistentMap<Binding, Entry<Q>> get(@Nullable Object value) {
            return value == null ? present : byValue.getOrElse(value, PersistentMap.empty());
        }

        Bucket<Q> with(@Nullable Object value, PersistentMap<Binding, Entry<Q>> entries) {
            if (value == null) {
                return new Bucket<>(entries, byValue);
            }
            return new Bucket<>(present, entries.isEmpty() ? byValue.remove(value) : byValue.put(value, entries));
        }

        boolean isEmpty() {
            return present.isEmpty() && byValue.isEmpty();
        }
    }

    @Override
    public HeadersBindingIndex<Q> with(Binding binding, @Nullable Q queue) {
        HeaderCriteria criteria = HeaderCriteria.of(binding.arguments());
        if (criteria.size() == 0) {
            return criteria.all() ? new HeadersBindingIndex<>(always.with(binding, queue), buckets) : this;
        }
        Entry<Q> entry = new Entry<>(criteria, binding, queue);
        PersistentMap<String, Bucket<Q>> changed = buckets;
        if (criteria.all()) {
            changed = addedAt(changed, criteria, mostSelective(criteria), entry);
        } else {
            for (int i = 0; i < criteria.size(); i++) {
                changed = addedAt(changed, criteria, i, entry);
            }
        }
        return new HeadersBindingIndex<>(always, changed);
    }

    @Override
    public HeadersBindingIndex<Q> without(Binding binding, @Nullable Q queue) {
        HeaderCriteria criteria = HeaderCriteria.of(binding.arguments());
        if (criteria.size() == 0) {
            return criteria.all() ? new HeadersBindingIndex<>(always.without(binding, queue), buckets) : this;
        }
        PersistentMap<String, Bucket<Q>> changed = buckets;
        for (int i = 0; i < criteria.size(); i++) {
            changed = removedAt(changed, criteria, i, binding);
        }
        return new HeadersBindingIndex<>(always, changed);
    }

    private int mostSelective(HeaderCriteria criteria) {
        int least = 0;
        int minSize = Integer.MAX_VALUE;
        for (int i = 0; i < criteria.size(); i++) {
            int size = bucket(buckets, criteria.name(i)).get(criteria.value(i)).size();
            if (size < minSize) {
                least = i;
                minSize = size;
            }
        }
        return least;
    }

    private static <Q> Bucket<Q> bucket(PersistentMap<String, Bucket<Q>> buckets, String name) {
        return buckets.getOrElse(name, Bucket.empty());
    }

    private static <Q> PersistentMap<String, Bucket<Q>> addedAt(
            PersistentMap<String, Bucket<Q>> buckets, HeaderCriteria criteria, int index, Entry<Q> entry) {
        Bucket<Q> bucket = bucket(buckets, criteria.name(index));
        Object value = criteria.value(index);
        return buckets.put(
                criteria.name(index), bucket.with(value, bucket.get(value).put(entry.binding, entry)));
    }

    private static <Q> PersistentMap<String, Bucket<Q>> removedAt(
            PersistentMap<String, Bucket<Q>> buckets, HeaderCriteria criteria, int index, Binding binding) {
        Bucket<Q> bucket = bucket(buckets, criteria.name(index));
        Object value = criteria.value(index);
        Bucket<Q> rest = bucket.with(value, bucket.get(value).remove(binding));
        return rest.isEmpty() ? buckets.remove(criteria.name(index)) : buckets.put(criteria.name(index), rest);
    }

    @Override
    public boolean readsMessage() {
        return true;
    }

    @Override
    public boolean match(String routingKey, MessageHeaderSupplier source, TargetQueueSet<Q> out) {
        boolean matched = !always.isEmpty();
        out.addAll(always);
        if (buckets.isEmpty()) {
            return matched;
        }
        Map<String, @Nullable Object> headers = source.headers();
        out.charge(TargetQueueSet.STEP_COST * headers.size());
        for (Map.Entry<String, @Nullable Object> header : headers.entrySet()) {
            Bucket<Q> bucket = buckets.get(header.getKey());
            if (bucket != null) {
                matched |= matchEntries(bucket.present, headers, out);
                Object value = HeaderCriteria.normalize(header.getValue(), out);
                if (value != null) {
                    matched |= matchEntries(bucket.get(value), headers, out);
                }
            }
        }
        return matched;
    }

    private static <Q> boolean matchEntries(
            PersistentMap<Binding, Entry<Q>> entries, Map<String, @Nullable Object> headers, TargetQueueSet<Q> out) {
        if (entries.isEmpty()) {
            return false;
        }
        boolean matched = false;
        for (Map.Entry<Binding, Entry<Q>> each : entries) {
            Entry<Q> entry = each.getValue();
            out.charge(TargetQueueSet.STEP_COST * (entry.criteria.all() ? 1 + entry.criteria.size() : 2));
            if (!entry.criteria.all() || entry.criteria.allMetBy(headers, out)) {
                matched = true;
                switch (entry.binding.kind()) {
                    case QUEUE -> out.add(requireNonNull(entry.queue));
                    case EXCHANGE -> out.reach(entry.binding.destination());
                }
            }
        }
        return matched;
    }
}
