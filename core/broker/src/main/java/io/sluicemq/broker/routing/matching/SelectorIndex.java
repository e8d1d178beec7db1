package io.sluicemq.broker.routing.matching;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.PropertyEquality;
import io.sluicemq.broker.routing.collection.PersistentMap;
import io.sluicemq.broker.routing.collection.PersistentSet;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the subscribers whose selectors can match a message, with one lookup for each indexed identifier. Immutable; an
 * update shares most of the structure.
 *
 * <p>A selector is indexed by the one of its {@link MessageFilter#equalities} that the fewest others share. For example,
 * many selectors of the form {@code type = 'order' AND customer = '…'} are indexed by the customer.
 */
public final class SelectorIndex<T> {

    private static final SelectorIndex<?> EMPTY =
            new SelectorIndex<>(PersistentMap.empty(), PersistentMap.empty(), PersistentMap.empty());

    private final PersistentMap<T, List<PropertyEquality>> bySubscriber;
    private final PersistentMap<PropertyEquality, PersistentSet<T>> byEquality;

    /** The number of entries for each identifier. */
    private final PersistentMap<String, Integer> identifiers;

    private SelectorIndex(PersistentMap<T, List<PropertyEquality>> bySubscriber,
            PersistentMap<PropertyEquality, PersistentSet<T>> byEquality, PersistentMap<String, Integer> identifiers) {
        this.bySubscriber = bySubscriber;
        this.byEquality = byEquality;
        this.identifiers = identifiers;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    public static <T> SelectorIndex<T> empty() {
        return (SelectorIndex<T>) EMPTY;
    }

    public int size() {
        return bySubscriber.size();
    }

    public boolean contains(T subscriber) {
        return size() > 0 && bySubscriber.containsKey(subscriber);
    }

    /** Adds a subscriber, unless it is present or its selector has no equality. */
    public SelectorIndex<T> with(T subscriber, @Nullable MessageFilter selector) {
        if (selector == null || contains(subscriber)) {
            return this;
        }
        return selector.equalities().stream().min(Comparator.comparingLong(this::subscriberCount))
                .map(chosen -> updated(subscriber, List.copyOf(chosen), true))
                .orElse(this);
    }

    public SelectorIndex<T> without(T subscriber) {
        return contains(subscriber) ? updated(subscriber, requireNonNull(bySubscriber.get(subscriber)), false) : this;
    }

    private long subscriberCount(Set<PropertyEquality> equalities) {
        return equalities.stream().mapToLong(each -> subscribersOf(each).size()).sum();
    }

    private PersistentSet<T> subscribersOf(PropertyEquality equality) {
        return byEquality.getOrElse(equality, PersistentSet.empty());
    }

    private SelectorIndex<T> updated(T subscriber, List<PropertyEquality> equalities, boolean present) {
        PersistentMap<PropertyEquality, PersistentSet<T>> entries = byEquality;
        PersistentMap<String, Integer> counts = identifiers;
        for (PropertyEquality each : equalities) {
            PersistentSet<T> all =
                    present ? subscribersOf(each).add(subscriber) : subscribersOf(each).remove(subscriber);
            entries = all.isEmpty() ? entries.remove(each) : entries.put(each, all);
            int count = counts.getOrElse(each.identifier(), 0) + (present ? 1 : -1);
            counts = count == 0 ? counts.remove(each.identifier()) : counts.put(each.identifier(), count);
        }
        return new SelectorIndex<>(
                present ? bySubscriber.put(subscriber, equalities) : bySubscriber.remove(subscriber), entries, counts);
    }

    /** Returns the number of lookups that {@link #forEachCandidate} makes. */
    public int lookups() {
        return identifiers.size();
    }

    /** Visits every subscriber that matches, and possibly some others, at least once and in no particular order. */
    public void forEachCandidate(MessageProperties properties, Consumer<T> action) {
        identifiers.forEach((identifier, _) -> {
            if (PropertyEquality.of(identifier, properties.get(identifier)) instanceof PropertyEquality equality) {
                subscribersOf(equality).forEach(action);
            }
        });
    }
}
