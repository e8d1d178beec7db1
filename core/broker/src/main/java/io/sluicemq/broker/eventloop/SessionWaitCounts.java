package io.sluicemq.broker.eventloop;

import io.sluicemq.api.producer.Wait;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Records one kind of wait of admitted messages. Those of one session share a {@link Wait}. Owned by one loop. */
@LoopOwned
public final class SessionWaitCounts {

    private record Entry(Wait shared, int count) {}

    private final Loop loop;
    private final WaitReason reason;
    private final String holder;
    private final Map<Object, Entry> bySession = new HashMap<>();

    SessionWaitCounts(Loop loop, WaitReason reason, String holder) {
        this.loop = loop;
        this.reason = reason;
        this.holder = holder;
    }

    public void begin(Object session) {
        bySession.compute(session, (_, entry) -> entry == null
                ? new Entry(new Wait(reason, holder, loop.nanoTime()), 1)
                : new Entry(entry.shared, entry.count + 1));
    }

    public void end(Object session) {
        bySession.computeIfPresent(
                session, (_, entry) -> entry.count == 1 ? null : new Entry(entry.shared, entry.count - 1));
    }

    /** Returns null unless a message of the session waits. */
    public @Nullable Wait of(Object session) {
        return bySession.get(session) instanceof Entry entry ? entry.shared : null;
    }

    /** Returns the number of waiting messages. */
    public int total() {
        return bySession.values().stream().mapToInt(Entry::count).sum();
    }
}
