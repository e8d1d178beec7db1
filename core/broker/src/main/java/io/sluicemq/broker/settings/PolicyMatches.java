package io.sluicemq.broker.settings;

import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import io.vavr.collection.TreeMap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Records which policies apply to each queue and exchange of a virtual host, so that no pattern is evaluated twice for a
 * name. It has one writer, and any thread may read it.
 */
public final class PolicyMatches {

    /** Less than a millisecond of matching. */
    private static final long MAX_CHEAP_STEPS = 1 << 15;

    /** A client could choose names with equal hash codes. */
    private static final Comparator<PolicySubject> ORDER = Comparator.comparing(PolicySubject::name)
            .thenComparing(PolicySubject::target, Comparator.nullsFirst(Comparator.naturalOrder()));

    private final List<AddressPolicy> policies;
    private final long instructions;
    private final SnapshotRef<TreeMap<PolicySubject, List<AddressPolicy>>> results =
            new SnapshotRef<>(TreeMap.empty(ORDER));
    /** The index of each policy. The writer fills it on first use. */
    private final Map<String, Integer> ranks = new HashMap<>();

    /** @param policies in their order of precedence */
    public PolicyMatches(List<AddressPolicy> policies) {
        this.policies = policies;
        this.instructions = policies.stream().mapToLong(AddressPolicy::instructions).sum();
    }

    public boolean belongsTo(VirtualHostPolicies other) {
        return policies.equals(other.policies());
    }

    private @Nullable List<AddressPolicy> known(PolicySubject subject) {
        return policies.isEmpty() || subject.target() == null ? List.of() : results.get().get(subject).getOrNull();
    }

    /** Returns whether the result is recorded, or takes so little work that it needs no job. */
    public boolean isCheap(PolicySubject subject) {
        return instructions * (subject.name().length() + 1) <= MAX_CHEAP_STEPS || known(subject) != null;
    }

    /** Returns the policy and the operator policy, in that order. Without a recorded result, it evaluates all patterns now. */
    List<AddressPolicy> of(PolicySubject subject) {
        return known(subject) instanceof List<AddressPolicy> result ? result : search(subject, null).complete().found;
    }

    /** Records the result, and evaluates all patterns now if necessary. */
    public void add(PolicySubject subject) {
        search(subject, null).complete().record();
    }

    public void remove(PolicySubject subject) {
        results.publish(results.get().remove(subject));
    }

    /** @param earlier the results before a change of the policies, which spare the evaluation of unchanged ones; or null */
    public Search search(PolicySubject subject, @Nullable PolicyMatches earlier) {
        return new Search(subject, earlier);
    }

    private int rankOf(AddressPolicy policy) {
        if (ranks.isEmpty()) {
            for (int i = 0; i < policies.size(); i++) {
                ranks.putIfAbsent(keyOf(policies.get(i)), i);
            }
        }
        return ranks.get(keyOf(policy)) instanceof Integer rank && policies.get(rank).equals(policy)
                ? rank
                : Integer.MAX_VALUE;
    }

    private static String keyOf(AddressPolicy policy) {
        return policy.source().operator() + " " + policy.source().name();
    }

    /** Returns the policy or the operator policy of a result, whichever competes with {@code policy}. */
    private static @Nullable AddressPolicy rivalOf(AddressPolicy policy, List<AddressPolicy> result) {
        for (AddressPolicy each : result) {
            if (each.source().operator() == policy.source().operator()) {
                return each;
            }
        }
        return null;
    }

    /** The search for the policies of one subject. */
    public final class Search {
        private final PolicySubject subject;
        private final @Nullable PolicyMatches earlier;
        private final @Nullable List<AddressPolicy> earlierResult;
        private final List<AddressPolicy> found = new ArrayList<>(2);
        private int next;

        private Search(PolicySubject subject, @Nullable PolicyMatches earlier) {
            this.subject = subject;
            this.earlier = earlier;
            this.earlierResult = earlier == null ? null : earlier.known(subject);
            if (known(subject) instanceof List<AddressPolicy> result) {
                found.addAll(result);
                next = policies.size();
            }
        }

        public PolicySubject subject() {
            return subject;
        }

        /** Evaluates at most one pattern, and returns whether policies remain. */
        public boolean step() {
            if (next < policies.size()) {
                AddressPolicy policy = policies.get(next++);
                if (rivalOf(policy, found) == null && matches(policy)) {
                    found.add(policy.source().operator() ? found.size() : 0, policy);
                }
            }
            return next < policies.size();
        }

        /** An earlier search has evaluated the policies up to the one that it found, or all of them. */
        private boolean matches(AddressPolicy policy) {
            if (earlier != null && earlierResult != null) {
                AddressPolicy winner = rivalOf(policy, earlierResult);
                int rank = earlier.rankOf(policy);
                if (rank < earlier.policies.size() && (winner == null || rank <= earlier.rankOf(winner))) {
                    return policy.equals(winner);
                }
            }
            return subject.target() instanceof Target target && policy.matches(target, subject.name());
        }

        private Search complete() {
            while (next < policies.size()) {
                step();
            }
            return this;
        }

        /** Records the result. Call after the last step. */
        public void record() {
            if (known(subject) == null) {
                results.publish(results.get().put(subject, List.copyOf(found)));
            }
        }
    }
}
