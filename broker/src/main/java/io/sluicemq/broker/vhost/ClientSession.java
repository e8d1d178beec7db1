package io.sluicemq.broker.vhost;

import io.sluicemq.api.session.ResumableSession.Subscription;
import io.sluicemq.base.Loop;
import io.sluicemq.base.SharedBudget.Share;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.journal.SessionRecord;
import io.sluicemq.broker.settings.SessionQueues;
import io.vavr.collection.HashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a resumable session. The loop of the connection that holds it changes its values, and journals each
 * change in the same task, so that a checkpoint's barrier covers it. The other fields belong to its registry.
 */
public final class ClientSession {
    /** Measured with the registry's entry and a timer, without the names. */
    static final long SESSION_BYTES = 464;

    private static final long VALUE_BYTES = 144;
    /** A session can always have this many values, so that it stays usable when the memory is exhausted. */
    private static final int MIN_VALUES = 8;
    /** The Receive Maximum of MQTT. Clients may ignore it, so more IDs are accepted until half the memory is used. */
    private static final int RECEIVE_MAXIMUM = 1024;

    private static final String SUBSCRIPTION = "s";

    /** Whether it outlives its connection. */
    public final boolean durable;

    public final long id;
    public final String queue;

    SessionRecord.State state;
    ClientSessionRegistry.@Nullable Request holder;
    ClientSessionRegistry.@Nullable Request successor;
    Loop.@Nullable Timer timer;

    private final SnapshotRef<HashMap<String, Long>> values = new SnapshotRef<>(HashMap.empty());
    private final Share memory;
    private int receivedIds;

    ClientSession(SessionRecord.State state, boolean durable, Share memory) {
        this.state = state;
        this.id = state.id();
        this.queue = SessionQueues.ofClient(state.clientId());
        this.durable = durable;
        this.memory = memory;
    }

    public HashMap<String, Long> values() {
        return values.get();
    }

    static long bytesOf(String name) {
        return VALUE_BYTES + 2L * name.length();
    }

    /** Returns whether topology memory has capacity for a value, without the reserve that definitions need. */
    public boolean hasCapacityFor(String name) {
        if (values().size() < MIN_VALUES || values().containsKey(name)) {
            return true;
        }
        boolean excess = receivedIds >= RECEIVE_MAXIMUM && name.startsWith(SessionRecord.RECEIVED);
        return excess ? memory.used() < memory.limit() / 2 : !isMemoryShort();
    }

    /** Returns whether only the reserve for definitions is left of the topology memory. */
    public boolean isMemoryShort() {
        long limit = memory.limit();
        return memory.used() >= limit - limit / 8;
    }

    /** Returns whether ending the session would publish a will, or forget the ID of a received message. */
    boolean hasWillOrReceivedIds() {
        return state.will().bytes().length > 0 || receivedIds > 0;
    }

    /** Changes a value without journaling it. */
    public void set(String name, long value) {
        if (!values().containsKey(name)) {
            memory.acquire(bytesOf(name));
            receivedIds += name.startsWith(SessionRecord.RECEIVED) ? 1 : 0;
        }
        values.publish(values().put(name, value));
    }

    public void put(LoopContext here, String name, long value, long queueId, long position) {
        set(name, value);
        append(here, new SessionRecord.Value(id, name, value, queueId, position));
    }

    public void remove(LoopContext here, String name) {
        if (values().containsKey(name)) {
            memory.release(bytesOf(name));
            receivedIds -= name.startsWith(SessionRecord.RECEIVED) ? 1 : 0;
            values.publish(values().remove(name));
            append(here, new SessionRecord.Removed(id, name));
        }
    }

    void append(LoopContext here, SessionRecord record) {
        if (durable) {
            here.journal().append(record);
        }
    }

    /** Returns the name of the value that holds a subscription's options. A group has no slash. */
    public static String nameOf(Subscription subscription) {
        return SUBSCRIPTION + subscription.group() + "/" + subscription.key();
    }

    public List<Subscription> subscriptions() {
        return values().iterator().filter(each -> each._1.startsWith(SUBSCRIPTION)).map(each -> {
            String[] parts = each._1.substring(SUBSCRIPTION.length()).split("/", 2);
            return new Subscription(parts[0], parts[1], each._2);
        }).toJavaList();
    }

    public String queueOf(Subscription subscription) {
        return subscription.group().isEmpty() ? queue : SessionQueues.ofGroup(subscription.group(), subscription.key());
    }
}
