package io.sluicemq.base;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.resource.Holder;
import java.util.HashMap;
import java.util.Map;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Orders the runnable jobs of a loop by hierarchical fair queuing. The tree follows the parents of the holders, and at each
 * level the member that has used the least time goes first. For example, a virtual host with a thousand jobs gets the same
 * time as one with a single job. All source addresses together count as one virtual host, and {@link Holder#CLUSTER} counts
 * as much as all other holders together.
 *
 * <p>Invariant: a member is in the queue of its parent if it has a runnable job, unless it is on the path to the running job.
 */
@LoopOwned
final class RunnableJobs {

    private static class Member implements Comparable<Member> {
        final @Nullable Group parent;
        long virtualNanos;
        long sequence;
        /** Whether it is queued or running. */
        boolean active;

        Member(@Nullable Group parent) {
            this.parent = parent;
        }

        @Override
        public int compareTo(Member other) {
            int byTime = Long.compare(virtualNanos, other.virtualNanos);
            return byTime != 0 ? byTime : Long.compare(sequence, other.sequence);
        }
    }

    private static final class Group extends Member {
        final @Nullable Holder holder;
        final PriorityQueue<Member> members = new PriorityQueue<>(2);
        /** The time that each member would have received from an ideally shared loop. A new member starts there. */
        long clockNanos;

        Group(@Nullable Group parent, @Nullable Holder holder) {
            super(parent);
            this.holder = holder;
        }
    }

    static final class Submitted extends Member {
        final Holder holder;
        final Job job;

        private Submitted(Group parent, Holder holder, Job job) {
            super(parent);
            this.holder = holder;
            this.job = job;
        }
    }

    private final Group root = new Group(null, null);
    private final Group clients = new Group(root, null);
    private final Group logins = new Group(clients, null);
    private final Map<Holder, Group> groups = new HashMap<>();
    private long sequence;
    private int size;

    /** Returns the number of jobs, including the running one. */
    int size() {
        return size;
    }

    void add(Holder holder, Job job) {
        size++;
        Member member = new Submitted(groupOf(holder), holder, job);
        while (!member.active && member.parent instanceof Group parent) {
            member.active = true;
            member.virtualNanos = parent.clockNanos;
            enqueue(parent, member);
            member = parent;
        }
    }

    private void enqueue(Group parent, Member member) {
        member.sequence = sequence++;
        parent.members.add(member);
    }

    private Group groupOf(Holder holder) {
        Group group = groups.get(holder);
        if (group == null) {
            group = new Group(parentOf(holder), holder);
            groups.put(holder, group);
        }
        return group;
    }

    private Group parentOf(Holder holder) {
        if (holder.parent() instanceof Holder parent) {
            return groupOf(parent);
        }
        if (holder.equals(Holder.CLUSTER)) {
            return root;
        }
        return holder.kind() == Holder.Kind.SOURCE_ADDRESS ? logins : clients;
    }

    /** Returns the job whose turn it is, which must exist. Call {@link #endTurn} before the next call. */
    Submitted beginTurn() {
        Member member = root;
        while (member instanceof Group group) {
            member = requireNonNull(group.members.poll());
            group.clockNanos = Math.max(group.clockNanos, member.virtualNanos);
        }
        return (Submitted) member;
    }

    void endTurn(Submitted job, long nanos, boolean more) {
        size -= more ? 0 : 1;
        Member member = job;
        while (member.parent instanceof Group parent) {
            member.virtualNanos += nanos;
            // Rounded down, the clock would stop while many cheap jobs arrive, and they would overtake others for ever.
            parent.clockNanos += Math.ceilDiv(nanos, parent.members.size() + 1);
            member.active = member instanceof Group group ? !group.members.isEmpty() : more;
            if (member.active) {
                enqueue(parent, member);
            } else if (member instanceof Group group && group.holder != null) {
                groups.remove(group.holder);
            }
            member = parent;
        }
    }
}
