package io.sluicemq.broker.routing.matching;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.PropertyEquality;
import io.vavr.collection.HashMap;
import io.vavr.collection.HashSet;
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
            new SelectorIndex<>(HashMap.empty(), HashMap.empty(), HashMap.empty());

    private final HashMap<T, List<PropertyEquality>> bySubscriber;
    private final HashMap<PropertyEquality, HashSet<T>> byEquality;

    /** The number of entries for each identifier. */
    private final HashMap<String, Integer> identifiers;

    private SelectorIndex(HashMap<T, List<PropertyEquality>> bySubscriber,
            HashMap<PropertyEquality, HashSet<T>> byEquality, HashMap<String, Integer> identifiers) {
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
        return contains(subscriber) ? updated(subscriber, bySubscriber.get(subscriber).get(), false) : this;
    }

    private long subscriberCount(Set<PropertyEquality> equalities) {
        return equalities.stream().mapToLong(each -> subscribersOf(each).size()).sum();
    }

    private HashSet<T> subscribersOf(PropertyEquality equality) {
        return byEquality.getOrElse(equality, HashSet.empty());
    }

    private SelectorIndex<T> updated(T subscriber, List<PropertyEquality> equalities, boolean present) {
        HashMap<PropertyEquality, HashSet<T>> entries = byEquality;
        HashMap<String, Integer> counts = identifiers;
        for (PropertyEquality each : equalities) {
            HashSet<T> all = present ? subscribersOf(each).add(subscriber) : subscribersOf(each).remove(subscriber);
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
        for (String identifier : identifiers.keysIterator()) {
            if (PropertyEquality.of(identifier, properties.get(identifier)) instanceof PropertyEquality equality) {
                subscribersOf(equality).forEach(action);
            }
        }
    }
}
