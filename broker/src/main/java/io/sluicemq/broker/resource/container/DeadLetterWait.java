package io.sluicemq.broker.resource.container;

import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The queue for which the dead letters of another queue wait. The waits of several queues form a chain. */
public record DeadLetterWait(MessageContainer target, Cause cause) {

    private static final int MAX_CHAIN = 256;
    private static final int NAMED_AT_EACH_END = 4;

    public enum Cause {
        DISK("has reached its share of the disk"),
        MEMORY("has reached its share of memory"),
        CONGESTION("has not passed on its own dead letters yet");

        private final String predicate;

        Cause(String predicate) {
            this.predicate = predicate;
        }
    }

    /** Returns this wait and those that follow it, up to the first repetition. May be called on any loop. */
    private List<DeadLetterWait> chain(MessageContainer source) {
        List<DeadLetterWait> chain = new ArrayList<>();
        Set<MessageContainer> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        seen.add(source);
        for (DeadLetterWait next = this; next != null && chain.size() < MAX_CHAIN;) {
            chain.add(next);
            next = seen.add(next.target) ? next.target.alarm().deadLetterWait() : null;
        }
        return chain;
    }

    /** Returns whether the source may be waiting for itself. A chain that is too long to follow counts as a cycle. */
    public boolean closesCycle(MessageContainer source) {
        List<DeadLetterWait> chain = chain(source);
        return chain.getLast().target == source || chain.size() == MAX_CHAIN;
    }

    /** Returns a clause, such as {@code dead letters wait along 'a' -> 'b', which has reached its share of the disk}. */
    public String describe(MessageContainer source) {
        List<DeadLetterWait> chain = chain(source);
        List<String> names = chain.stream().map(each -> nameOf(each.target)).collect(Collectors.toList());
        names.addFirst(nameOf(source));
        boolean cycle = names.indexOf(names.getLast()) < names.size() - 1;
        int omitted = names.size() - 2 * NAMED_AT_EACH_END;
        if (omitted > 1) {
            names.subList(NAMED_AT_EACH_END, NAMED_AT_EACH_END + omitted).clear();
            names.add(NAMED_AT_EACH_END, omitted + " more queues");
        }
        return "dead letters wait " + (cycle ? "in the cycle " : "along ") + String.join(" -> ", names) + ", which "
                + chain.getLast().cause.predicate;
    }

    private static String nameOf(MessageContainer queue) {
        return "'" + queue.account().name() + "'";
    }
}
