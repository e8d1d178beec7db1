package io.sluicemq.adminapi;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

/**
 * States how the values of several shards become one. On a record, it applies to the numbers that have no rule of their
 * own. Without a rule, objects merge field by field, lists merge by {@link Rule#KEY}, and the first other value stays.
 */
@Retention(RetentionPolicy.RUNTIME)
public @interface Merge {

    Rule value();

    enum Rule {
        /** Adds numbers, also the values of a map. */
        SUM,
        /** Keeps the highest number. */
        MAX,
        /** Keeps the first value that is not null, as a whole. */
        FIRST,
        /** Is true if any shard's value is. */
        ANY,
        /** Identifies an element of a list. Equal elements merge; without a key, the whole element is its identity. */
        KEY,
        /** Concatenates lists, or keeps the first object. Each element or the object then names its {@code shard}. */
        PER_SHARD,
        /** Merges the elements of lists in pairs from the end, because the shards take samples at different instants. */
        FROM_LATEST,
        /** Has one element for each shard, with the fields of its response that the element's type declares. */
        PARTS,
        /** Lists the shards that have not answered. */
        MISSING
    }
}
