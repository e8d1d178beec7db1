package io.sluicemq.broker.flow;

import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.QueueProxy;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/**
 * Numbers the changes of a virtual host that can take a queue out of a route, such as an unbinding or a new divert. Only
 * the topology's loop writes, and any loop may read.
 *
 * <p>A change marks its queues before it takes effect, and raises the {@link #version} afterwards. A message whose sender
 * reads the version before routing therefore misses no change.
 */
public final class RouteChanges {

    private final ConcurrentCounter begun = new ConcurrentCounter();
    private final ConcurrentCounter completed = new ConcurrentCounter();
    private final SnapshotRef<Long> latestOfAllQueues = new SnapshotRef<>(0L);

    /** Returns the number of the changes that have taken effect. */
    public long version() {
        return completed.sum();
    }

    /** Returns the {@link #version}, plus one while a change is in progress. */
    public long begun() {
        return begun.sum();
    }

    /** Runs a change after which messages may no longer reach these queues. */
    public void apply(Collection<QueueProxy> queues, Runnable change) {
        long next = version() + 1;
        queues.forEach(each -> each.queue().onRoutesChanged(next));
        begun.add(1);
        change.run();
        completed.add(1);
    }

    /** Runs a change that can concern any queue. */
    public void applyToAll(Runnable change) {
        latestOfAllQueues.publish(version() + 1);
        apply(List.of(), change);
    }

    /** Returns whether a message that was routed at this version may no longer reach one of its targets. */
    public boolean isOutdated(long version, QueueProxy... targets) {
        return version < begun() && Arrays.stream(targets)
                .anyMatch(each -> version < Math.max(latestOfAllQueues.get(), each.queue().routesVersion()));
    }
}
