package io.sluicemq.broker.settings;

import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.TopologyOperations;
import org.jspecify.annotations.Nullable;

/** A dead-letter or expiry address with {@code {name}}, which gives each address a queue of its own. */
record TargetTemplate(String prefix, String suffix) {

    static final String PLACEHOLDER = "{name}";

    /** Stands for temporary destinations, which would each leave a queue behind, and for names that are too long. */
    private static final String FALLBACK = "_";

    /** Returns null if the target has no placeholder. */
    static @Nullable TargetTemplate of(String target) {
        int at = target.indexOf(PLACEHOLDER);
        return at < 0 ? null : new TargetTemplate(target.substring(0, at), target.substring(at + PLACEHOLDER.length()));
    }

    static boolean isValid(String target) {
        return !target.equals(PLACEHOLDER) && target.indexOf(PLACEHOLDER) == target.lastIndexOf(PLACEHOLDER);
    }

    static String expand(String target, String address) {
        // Some clients cannot name a queue that looks like a wildcard.
        String name = target.replace(PLACEHOLDER, address.replace('*', '_').replace('#', '_'));
        boolean temporary = address.startsWith("amq.") || address.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX);
        return temporary || !PublishDestination.fits(name) ? target.replace(PLACEHOLDER, FALLBACK) : name;
    }

    boolean matches(String queue) {
        return queue.length() > prefix.length() + suffix.length() && queue.startsWith(prefix) && queue.endsWith(suffix);
    }
}
