package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.api.session.ResumableSession.Subscription;
import io.sluicemq.base.Loop;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.base.TopicFilterMap;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.journal.SessionRecord;
import io.vavr.collection.HashMap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The state of a resumable session. The loop of the connection that holds it changes its values, and journals each
 * change in the same task, so that a checkpoint's barrier covers it. The other fields belong to its registry.
 */
final class ClientSession {
    /** Measured with the registry's entry, the ledger's entry and a timer, without the names. */
    static final long SESSION_BYTES = 592;

    private static final long VALUE_BYTES = 144;
    /** A session can always have this many values, so that it stays usable when the memory is exhausted. */
    private static final int MIN_VALUES = 8;
    private static final int MAX_GUARANTEED_NAME_LENGTH = 520;
    /** The Receive Maximum of MQTT. Clients may ignore it, so more IDs are accepted until half the memory is used. */
    private static final int RECEIVE_MAXIMUM = 1024;

    private static final String SUBSCRIPTION = "s";

    /** Whether it outlives its connection. */
    private final boolean durable;

    private final long id;
    private final String queue;

    private SessionRecord.State state;
    /** The state that recovery finds. */
    private SessionRecord.State storedState;
    private ClientSessionRegistry.@Nullable Request holder;
    private ClientSessionRegistry.@Nullable Request successor;
    private Loop.@Nullable Timer timer;
    /** When its last connection ended, on the monotonic clock; 0 until its timer is first set. */
    private long closedNanos;

    private final SnapshotRef<HashMap<String, Long>> values = new SnapshotRef<>(HashMap.empty());
    private final Share memory;
    private int receivedIds;

    ClientSession(SessionRecord.State state, boolean durable, Share memory) {
        this.state = state;
        this.storedState = state;
        this.id = state.id();
        this.queue = SessionQueues.ofClient(state.clientId());
        this.durable = durable;
        this.memory = memory;
    }

    boolean durable() {
        return durable;
    }

    long id() {
        return id;
    }

    String queue() {
        return queue;
    }

    SessionRecord.State state() {
        return state;
    }

    void setState(SessionRecord.State state) {
        this.state = state;
    }

    SessionRecord.State storedState() {
        return storedState;
    }

    ClientSessionRegistry.@Nullable Request holder() {
        return holder;
    }

    void setHolder(ClientSessionRegistry.@Nullable Request holder) {
        this.holder = holder;
    }

    ClientSessionRegistry.@Nullable Request successor() {
        return successor;
    }

    void setSuccessor(ClientSessionRegistry.@Nullable Request successor) {
        this.successor = successor;
    }

    Loop.@Nullable Timer timer() {
        return timer;
    }

    void setTimer(Loop.@Nullable Timer timer) {
        this.timer = timer;
    }

    long closedNanos() {
        return closedNanos;
    }

    void setClosedNanos(long closedNanos) {
        this.closedNanos = closedNanos;
    }

    Share memory() {
        return memory;
    }

    HashMap<String, Long> values() {
        return values.get();
    }

    static long bytesOf(String name) {
        return VALUE_BYTES + 2L * name.length();
    }

    /** Returns whether topology memory has capacity for a value. */
    boolean hasCapacityFor(String name) {
        if ((values().size() < MIN_VALUES && name.length() <= MAX_GUARANTEED_NAME_LENGTH)
                || values().containsKey(name)) {
            return true;
        }
        boolean excess = receivedIds >= RECEIVE_MAXIMUM && name.startsWith(SessionRecord.RECEIVED);
        return excess ? memory.parent().used() < memory.parent().limit() / 2 : memory.fits(bytesOf(name));
    }

    /** Returns whether the session's user has used seven eighths of its share of topology memory. */
    boolean isMemoryShort() {
        Share user = memory.parent();
        return user.headroom() < user.limit() / 8;
    }

    /** Returns whether ending the session would publish a will, or forget the ID of a received message. */
    boolean hasWillOrReceivedIds() {
        return state.will().bytes().length > 0 || receivedIds > 0;
    }

    /** Changes a value without journaling it. */
    void set(String name, long value) {
        if (!values().containsKey(name)) {
            memory.acquire(bytesOf(name));
            receivedIds += name.startsWith(SessionRecord.RECEIVED) ? 1 : 0;
        }
        values.publish(values().put(name, value));
    }

    void put(LoopStorage storage, String name, long value, long queueId, long position) {
        set(name, value);
        append(storage, new SessionRecord.Value(id, name, value, queueId, position));
    }

    void remove(LoopStorage storage, String name) {
        if (values().containsKey(name)) {
            memory.release(bytesOf(name));
            receivedIds -= name.startsWith(SessionRecord.RECEIVED) ? 1 : 0;
            values.publish(values().remove(name));
            append(storage, new SessionRecord.Removed(id, name));
        }
    }

    /**
     * Journals a changed state. While the journal's reserve is low, the session stays stored as connected, so that
     * reconnects write nothing. A restart then begins its expiry anew, as for a client that was connected.
     */
    void storeState(LoopStorage storage) {
        boolean outlivesState = storedState.closedMillis() == 0 && storedState.expiryMillis() >= state.expiryMillis();
        if (!storedState.equals(state) && !(outlivesState && storage.journal().isReserveLow())) {
            storedState = state;
            append(storage, state);
        }
    }

    void append(LoopStorage storage, SessionRecord record) {
        if (durable) {
            storage.journal().append(record);
        }
    }

    /** Returns the name of the value that holds a subscription's options. A group has no slash. */
    static String nameOf(Subscription subscription) {
        return SUBSCRIPTION + subscription.group() + "/" + subscription.key();
    }

    List<Subscription> subscriptions() {
        return values().iterator().filter(each -> each._1.startsWith(SUBSCRIPTION)).map(each -> {
            String[] parts = each._1.substring(SUBSCRIPTION.length()).split("/", 2);
            return new Subscription(parts[0], parts[1], each._2);
        }).toJavaList();
    }

    String queueOf(Subscription subscription) {
        return subscription.group().isEmpty() ? queue : SessionQueues.ofGroup(subscription.group(), subscription.key());
    }

    /** Returns a test that excludes the topics which only subscriptions with QoS 0 match. */
    Predicate<String> offlineTopics() {
        List<Subscription> own = subscriptions().stream().filter(each -> each.group().isEmpty()).toList();
        if (own.stream().allMatch(Subscription::collectsOffline)) {
            return _ -> true;
        }
        TopicFilterMap<Boolean> filters = new TopicFilterMap<>();
        own.stream().sorted(Comparator.comparing(Subscription::key))
                .forEach(each -> filters.put(each.key(), each.collectsOffline()));
        return topic -> {
            List<Boolean> matches = new ArrayList<>();
            filters.forEachMatch(topic, matches::add);
            return matches.isEmpty() || matches.contains(true);
        };
    }
}
