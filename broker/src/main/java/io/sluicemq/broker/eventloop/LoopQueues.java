package io.sluicemq.broker.eventloop;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.Queue;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The queues of all virtual hosts that one event loop owns. */
@LoopOwned
public final class LoopQueues {

    private final Map<Long, Queue> byId = new LinkedHashMap<>();
    private final Collection<Queue> all = Collections.unmodifiableCollection(byId.values());

    /** Returns a live view, oldest first. */
    public Collection<Queue> all() {
        return all;
    }

    public @Nullable Queue find(long id) {
        return byId.get(id);
    }

    public void add(Queue queue) {
        byId.put(queue.id(), queue);
    }

    public void remove(Queue queue) {
        byId.remove(queue.id());
    }
}
