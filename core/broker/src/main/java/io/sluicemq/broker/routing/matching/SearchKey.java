package io.sluicemq.broker.routing.matching;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.PropertyEquality;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A condition by which a queue can be searched: every match has a value of the property with one of these hashes.
 *
 * @param hashes results of {@link #hash}, which must not be modified
 */
@SuppressWarnings("ArrayRecordComponent") // compared with every entry of an index
public record SearchKey(String identifier, long[] hashes) {

    private static final int MAX_KEYS = 4;
    private static final int MAX_VALUES = 64;

    /** Returns the conditions of a selector, which may be null. An ID is selective enough on its own. */
    public static List<SearchKey> of(@Nullable MessageFilter selector) {
        if (selector == null) {
            return List.of();
        }
        List<SearchKey> keys = new ArrayList<>();
        for (Set<PropertyEquality> any : selector.equalities()) {
            String identifier = any.iterator().next().identifier();
            if (any.size() <= MAX_VALUES && any.stream().allMatch(each -> each.identifier().equals(identifier))) {
                keys.add(new SearchKey(identifier, any.stream().mapToLong(SearchKey::hash).toArray()));
                if (isId(identifier)) {
                    return List.of(keys.getLast());
                }
            }
        }
        return keys.stream().limit(MAX_KEYS).toList();
    }

    public static boolean isId(String identifier) {
        return identifier.equals(PropertyEquality.CORRELATION_ID) || identifier.equals(PropertyEquality.MESSAGE_ID);
    }

    /** Returns a hash of the equality's key, in which all bits are equally distributed. */
    public static long hash(PropertyEquality equality) {
        long hash = equality.key().hashCode() * 0x9E3779B97F4A7C15L;
        hash = (hash ^ (hash >>> 32)) * 0xBF58476D1CE4E5B9L;
        return hash ^ (hash >>> 32);
    }
}
