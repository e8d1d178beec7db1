package io.sluicemq.broker.session;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.MessageAdmissionRequest;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.flow.PublishDeferrer;
import io.sluicemq.broker.flow.RouteProbe;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.resource.memory.MemoryBudget;
import io.sluicemq.broker.settings.AddressLimits;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a session's blocked publishes in the journal once they exceed a small part of its memory, within a disk
 * allowance. Beyond the allowance they stay in memory and count against the connection's parking limit.
 *
 * <p>A producer's publishes with a common order key form a lane, which keeps their order. Only the first few of a lane
 * are submitted to admission control, by their size alone; {@link SpoolReader} reads them back when they are admitted.
 *
 * <p>Invariant: a lane covers a key until its last publish with that key is stored or rejected, and every later publish
 * of its producer with that key joins it. Owned by the session's loop.
 */
@LoopOwned
final class PublishSpool {

    /** Heap size of a publish in the journal, including its confirm. */
    private static final int ENTRY_BYTES = 112;
    /** Heap size of a lane with one submitted request. */
    private static final int LANE_BYTES = 1024;
    /** Heap size of a destination, and of each of its queues. */
    private static final int DESTINATION_BYTES = 256;
    private static final int TARGET_BYTES = 16;
    private static final int BATCH_BYTES = 64 << 10;
    private static final int FREE_DISK_DIVISOR = 8;
    private static final int MAX_SUBMITTED = 256;
    private static final int CONNECTIONS_PER_ALLOWANCE = 16;

    private final SessionProducers session;
    private final LoopStorage storage;
    private final LoopMemoryTracker memory;
    private final LoopCounters counters;
    private final PublishHandler publisher;
    private final SpoolReader reader;
    private final Map<Producer, List<Lane>> lanes = new LinkedHashMap<>(0);

    /** The lanes that may submit more in the next task. */
    private final SequencedSet<Lane> resumable = new LinkedHashSet<>(0);

    private long diskBytes;

    /** The size of the publishes beyond the allowance whose bodies were written to the journal as they arrived. */
    private long excessBytes;

    private final SequencedSet<Lane> unwrittenLanes = new LinkedHashSet<>(0);
    private long unwrittenBytes;
    private int submitted;
    private int pendingWrites;
    private @Nullable Runnable onCaughtUp;

    PublishSpool(SessionProducers session, LoopStorage storage, LoopMemoryTracker memory, LoopCounters counters,
            PublishHandler publisher, SpoolReader reader) {
        this.session = session;
        this.storage = storage;
        this.memory = memory;
        this.counters = counters;
        this.publisher = publisher;
        this.reader = reader;
    }

    /** Whether a further blocked publish of this size would move to the journal. */
    boolean hasCapacity(long bytes) {
        return !memory.alarms().hasDiskAlarm() && fitsOnDisk(bytes)
                && diskBytes + bytes <= allowance().ledger().capacity() / CONNECTIONS_PER_ALLOWANCE;
    }

    private Share allowance() {
        return session.share(Resource.BLOCKED_PUBLISH_DISK);
    }

    /** Whether less than an eighth of the allowance remains. */
    boolean isAllowanceLow() {
        return diskBytes > 0 && !hasCapacity(diskBytes / 7);
    }

    /** Blocked publishes must take neither the space that is left for others, nor a multiple of their tenant's limit. */
    private boolean fitsOnDisk(long bytes) {
        long maxBytes = storage.disk().freeBytes() / FREE_DISK_DIVISOR;
        if (session.host().account() instanceof CapacityAccount tenant
                && tenant.limits().maxWaitingBytes() != AddressLimits.NONE) {
            maxBytes = Math.min(maxBytes, tenant.limits().maxWaitingBytes());
        }
        // Half of the remainder, so that the next connection finds some too.
        return !session.disk().isLimited()
                && session.host().share(Resource.BLOCKED_PUBLISH_DISK).used() + diskBytes + bytes <= maxBytes;
    }

    /** Whether a publish must follow a spooled one. */
    boolean mustTake(RoutedPublish publish) {
        if (lanes.isEmpty() || !(lanes.get(publish.producer()) instanceof List<Lane> own)) {
            return false;
        }
        Object[] keys = publish.orderKeys();
        return own.stream().anyMatch(lane -> lane.covers(keys));
    }

    /** Whether a publish must be accounted for here if it blocks. */
    boolean shouldTake(RoutedPublish publish) {
        Message message = publish.message();
        Producer producer = requireNonNull(publish.producer());
        if (message.memoryBytes() < message.sizeBytes()) {
            return allowance().maxLimit() > 0; // its body is in the journal already
        }
        long maxBytes = memory.input().isTight()
                ? 0
                : Math.min(producer.maxResidentBytes(), session.fairShareBytes() / 4);
        return session.admission().blockedBytes() + message.sizeBytes() > maxBytes && hasCapacity(message.sizeBytes());
    }

    /** Takes a publish, which is stored at once if nothing blocks it. */
    void add(RoutedPublish publish, long sinceNanos) {
        Message message = publish.message();
        Producer producer = requireNonNull(publish.producer());
        Object[] keys = publish.orderKeys();
        Lane lane = laneFor(producer, keys);
        int overheadBytes = ENTRY_BYTES + (lane.latest == null ? LANE_BYTES : 0);
        if (lane.latest == null || !lane.latest.matches(message, publish.route(), publish.multicast())
                || !Arrays.equals(lane.latest.orderKeys, keys)) {
            Message address = RouteProbe.of(message.exchange(), message.routingKey()).scope(message.scope());
            lane.latest = new Destination(publish.route(), publish.multicast(), address, keys);
            overheadBytes += DESTINATION_BYTES + address.routingKey().length() + TARGET_BYTES * publish.route().size();
        }
        Entry entry = new Entry(lane.latest, message, publish.completion(), sinceNanos, overheadBytes);
        publish.beginStep();
        message.retainBody();
        lane.add(entry);
        lane.submit();
        if (entry.message != null) {
            park(lane, entry, message);
        }
    }

    private Lane laneFor(Producer producer, Object[] orderKeys) {
        List<Lane> all = lanes.computeIfAbsent(producer, _ -> new ArrayList<>(1));
        List<Lane> covering = all.stream().filter(lane -> lane.covers(orderKeys)).toList();
        if (covering.isEmpty()) {
            all.add(new Lane(producer));
            return all.getLast();
        }
        for (Lane other : covering.subList(1, covering.size())) {
            covering.getFirst().absorb(other);
            all.remove(other);
        }
        return covering.getFirst();
    }

    private void park(Lane lane, Entry entry, Message message) {
        entry.onDisk = hasCapacity(entry.sizeBytes) && acquireAllowance(entry.sizeBytes);
        long batchBytes = Math.min(BATCH_BYTES, session.parkingLimitBytes() / 4);
        entry.chargedBytes = entry.overheadBytes;
        if (!entry.onDisk || lane.reason.closesChannel()) { // the operator prefers an error to a long backlog
            entry.chargedBytes += entry.sizeBytes;
        } else if (message.chunks() != null) {
            entry.chargedBytes += message.memoryBytes();
        } else {
            entry.chargedBytes += (int) (SpooledBatch.OVERHEAD_BYTES * Math.min(1, 1.0 * entry.sizeBytes / batchBytes));
        }
        if (entry.onDisk && message.chunks() == null) {
            lane.unwritten.add(entry);
            unwrittenLanes.add(lane);
            unwrittenBytes += entry.sizeBytes;
        }
        diskBytes += entry.onDisk ? entry.sizeBytes : 0;
        entry.isExcess = !entry.onDisk && message.memoryBytes() < entry.sizeBytes;
        if (entry.isExcess) {
            addExcess(entry.sizeBytes);
        }
        adjustMemory(entry.overheadBytes + message.memoryBytes());
        counters.increment(Counter.PARKED_MESSAGES);
        counters.add(Counter.PARKED_BYTES, entry.sizeBytes);
        if (unwrittenBytes > batchBytes) {
            write();
        }
        lane.producer.onParked(lane.reason, entry.sizeBytes, entry.chargedBytes);
    }

    private void addExcess(long deltaBytes) {
        excessBytes += deltaBytes;
        session.disk().addExcessBlockedBytes(deltaBytes);
        memory.budget().excessBlockedBytes().add(deltaBytes);
    }

    /** Returns the size of the blocked publishes in the journal. */
    long journalBytes() {
        return diskBytes + excessBytes;
    }

    /**
     * Rejects the publishes beyond the allowance if such bodies are what fills the journal. They would wait forever,
     * because even an admitted publish needs space for its record.
     */
    private void rejectExcess() {
        MemoryBudget budget = memory.budget();
        boolean deadlocked = memory.alarms().hasDiskAlarm()
                ? storage.journal()
                        .isMostlyFilledBy(budget.excessBlockedBytes().sum() + budget.partialBodyBytes().sum())
                : session.disk().mustDiscard();
        if (excessBytes > 0 && deadlocked) {
            BrokerError error = new BrokerError.Unavailable(
                    "cannot keep the blocked message: " + memory.alarms().diskReason());
            allLanes().forEach(lane -> lane.rejectExcess(error));
        }
    }

    /** While memory for input is short, a connection's first small publish may exceed what other connections have left. */
    private boolean acquireAllowance(int bytes) {
        if (diskBytes == 0 && bytes <= 2 * BodyStore.THRESHOLD_BYTES && memory.input().isTight()) {
            allowance().acquire(bytes);
            return true;
        }
        return allowance().tryAcquire(bytes);
    }

    /** Moves the publishes that wait for a full batch to the journal. */
    void write() {
        if (unwrittenBytes > 0 && !memory.alarms().hasDiskAlarm()) {
            unwrittenBytes = 0;
            while (!unwrittenLanes.isEmpty()) {
                unwrittenLanes.removeFirst().write();
            }
        }
    }

    void adjustMemory(long deltaBytes) {
        session.input().adjust(deltaBytes);
        memory.adjustParked(deltaBytes);
        memory.adjust(deltaBytes);
    }

    /** Returns whether reading must pause because the journal is behind; if so, {@code resume} runs once afterwards. */
    boolean congested(Runnable resume) {
        if (!awaitsJournal()) {
            return false;
        }
        onCaughtUp = resume;
        return true;
    }

    /** A disk alarm blocks the producer instead, because a read pause would also stop its acknowledgements. */
    boolean awaitsJournal() {
        return pendingWrites > 0 && !memory.alarms().hasDiskAlarm();
    }

    void onWriteChanged(int delta) {
        pendingWrites += delta;
        if (onCaughtUp != null && !awaitsJournal()) {
            storage.loop().execute(onCaughtUp);
            onCaughtUp = null;
        }
    }

    void onAlarmChanged() {
        onWriteChanged(0);
        if (excessBytes > 0 && memory.alarms().hasAnyDiskAlarm()) {
            storage.loop().execute(this::rejectExcess);
        }
    }

    private void submitLater(Lane lane) {
        if (!lane.waiting.isEmpty() && resumable.add(lane) && resumable.size() == 1) {
            storage.loop().execute(() -> {
                List<Lane> due = List.copyOf(resumable);
                resumable.clear();
                due.forEach(Lane::submit);
            });
        }
    }

    private List<Lane> allLanes() {
        return lanes.values().stream().flatMap(List::stream).toList();
    }

    /** Drops the publishes that admission control does not know yet, and returns their number. */
    int close() {
        int dropped = 0;
        for (Lane lane : allLanes()) {
            for (; !lane.waiting.isEmpty(); dropped++) {
                lane.cancel(lane.removeFirst());
            }
        }
        return dropped;
    }

    /** The state that consecutive publishes share. */
    private record Destination(
            RoutingResult route, @Nullable MulticastAccounts exchange, Message address, Object[] orderKeys) {

        boolean matches(Message message, RoutingResult other, @Nullable MulticastAccounts accounts) {
            return Arrays.equals(route.targets(), other.targets()) && Objects.equals(exchange, accounts)
                    && address.exchange().equals(message.exchange())
                    && address.routingKey().equals(message.routingKey()) && address.scope() == message.scope();
        }
    }

    private static final class Entry {
        final Destination destination;
        final @Nullable Completion completion;
        final long sinceNanos;
        final int sizeBytes;
        final int bodyBytes;
        final int overheadBytes;
        final @Nullable HistoryId historyId;
        final boolean durable;
        /** Null once the publish is in a batch or has ended. */
        @Nullable
        Message message;
        @Nullable
        SpooledBatch batch;
        int index;
        /** Its part of the connection's parking limit; 0 until it is parked. */
        int chargedBytes;
        boolean onDisk;
        boolean isExcess;

        Entry(Destination destination, Message message, @Nullable Completion completion, long sinceNanos,
                int overheadBytes) {
            this.destination = destination;
            this.message = message;
            this.completion = completion;
            this.sinceNanos = sinceNanos;
            this.sizeBytes = message.sizeBytes();
            this.bodyBytes = message.bodyBytes();
            this.overheadBytes = overheadBytes;
            this.historyId = message.historyId();
            this.durable = message.durable();
        }
    }

    private final class Lane {
        final Producer producer;
        /** The number of publishes for each of the {@link RoutedPublish#orderKeys}. */
        final Map<Object, Integer> targets = new HashMap<>(2);
        final ArrayDeque<Entry> waiting = new ArrayDeque<>(2);
        final SequencedSet<Request> requests = new LinkedHashSet<>(2);
        final List<Entry> unwritten = new ArrayList<>();
        @Nullable
        Destination latest;
        BlockedReason reason =
                new BlockedReason("", session.host().name(), "its earlier publishes",
                        UncooperativeProducerAction.PAUSE);
        long waitingBytes;
        /** The number of admitted publishes that are not stored yet. */
        int reading;

        Lane(Producer producer) {
            this.producer = producer;
        }

        boolean covers(Object[] orderKeys) {
            return Arrays.stream(orderKeys).anyMatch(targets::containsKey);
        }

        void add(Entry entry) {
            waiting.add(entry);
            waitingBytes += entry.sizeBytes;
            for (Object target : entry.destination.orderKeys) {
                targets.merge(target, 1, Integer::sum);
            }
        }

        Entry removeFirst() {
            waitingBytes -= waiting.element().sizeBytes;
            return waiting.remove();
        }

        /** The lanes have no common queue, so the order between them does not matter. */
        void absorb(Lane other) {
            targets.putAll(other.targets);
            waiting.addAll(other.waiting);
            other.waiting.clear();
            unwritten.addAll(other.unwritten);
            if (unwrittenLanes.remove(other)) {
                unwrittenLanes.add(this);
            }
            requests.addAll(other.requests);
            other.requests.forEach(request -> request.lane = this);
            waitingBytes += other.waitingBytes;
            reading += other.reading;
        }

        void submit() {
            long window = Math.min(MAX_SUBMITTED, session.fairShareBytes() / (2 * LANE_BYTES));
            for (int left = MAX_SUBMITTED; !waiting.isEmpty() && (requests.isEmpty() || submitted < window); left--) {
                if (left == 0) {
                    submitLater(this);
                    return;
                }
                submit(removeFirst());
            }
        }

        void submit(Entry entry) {
            Destination to = entry.destination;
            AdmissionController admission = session.admission();
            RoutingResult deferred = admission.divert(to.address, entry.sizeBytes, to.route, to.exchange);
            Request request = deferred == null || admission.mustFollow(producer, to.orderKeys)
                    ? new Request(this, entry, to.route, to.exchange)
                    : new Request(this, entry, deferred, null);
            request.refreshTargets(session.host());
            requests.add(request);
            submitted++;
            admission.submit(request, producer, deferred == null ? entry.sinceNanos : storage.loop().nanoTime());
        }

        void write() {
            List<Entry> entries = unwritten.stream().filter(entry -> entry.message != null).toList();
            unwritten.clear();
            if (entries.isEmpty()) {
                return;
            }
            SpooledBatch batch = new SpooledBatch(
                    PublishSpool.this, entries.stream().map(entry -> requireNonNull(entry.message)).toList());
            for (int i = 0; i < entries.size(); i++) {
                Entry entry = entries.get(i);
                adjustMemory(-requireNonNull(entry.message).memoryBytes());
                entry.message = null;
                entry.batch = batch;
                entry.index = i;
            }
            batch.write(storage.bodies());
            session.disk().onUsageChanged();
        }

        void rejectExcess(BrokerError error) {
            for (Entry entry : waiting.stream().filter(each -> each.isExcess).toList()) {
                if (waiting.remove(entry)) { // an earlier rejection may have closed the connection
                    waitingBytes -= entry.sizeBytes;
                    counters.increment(Counter.REFUSED_BY_POLICY);
                    reject(entry, error);
                }
            }
            for (Request request : List.copyOf(requests)) {
                if (request.entry.isExcess && session.admission().reject(producer, request, error)) {
                    counters.increment(Counter.REFUSED_BY_POLICY);
                }
            }
        }

        void reject(Entry entry, BrokerError error) {
            publisher.observer().onRefused(entry.historyId, error);
            end(entry);
            if (entry.completion == null) {
                producer.onRejected(error);
            } else {
                entry.completion.fail(storage.loop(), error);
            }
        }

        void cancel(Entry entry) {
            end(entry);
            publisher.observer().onDiscarded(entry.historyId, PublishHandler.CLOSED_WHILE_BLOCKED);
            publisher.onDropped(entry.completion);
        }

        /** Releases everything that a stored, rejected or dropped publish holds. */
        void end(Entry entry) {
            for (Object target : entry.destination.orderKeys) {
                targets.computeIfPresent(target, (_, count) -> count == 1 ? null : count - 1);
            }
            if (requests.isEmpty() && waiting.isEmpty()) {
                unwrittenLanes.remove(this);
                lanes.computeIfPresent(producer, (_, all) -> all.remove(this) && all.isEmpty() ? null : all);
            }
            Message resident = entry.message;
            entry.message = null;
            if (entry.batch != null) {
                entry.batch.release();
            } else {
                requireNonNull(resident).releaseBody();
            }
            if (entry.onDisk) {
                diskBytes -= entry.sizeBytes;
                allowance().release(entry.sizeBytes);
            } else if (entry.isExcess) {
                addExcess(-entry.sizeBytes);
            }
            if (entry.chargedBytes > 0) {
                adjustMemory(-entry.overheadBytes - (resident == null ? 0 : resident.memoryBytes()));
                counters.decrement(Counter.PARKED_MESSAGES);
                counters.add(Counter.PARKED_BYTES, -entry.sizeBytes);
                submitLater(this);
                producer.onUnparked(entry.sizeBytes, entry.chargedBytes);
            }
        }
    }

    /** The admission of one publish. The spool accounts for the publish, so the request itself counts as nothing. */
    final class Request extends MessageAdmissionRequest implements PublishDeferrer.Deferrable {

        private final Entry entry;
        private final RoutingResult route;
        private Lane lane;
        private boolean[] reservedTargets = {};

        private Request(Lane lane, Entry entry, RoutingResult route, @Nullable MulticastAccounts exchange) {
            super(counters,
                    Message.placeholder(0, entry.sizeBytes - Message.OVERHEAD_BYTES - entry.bodyBytes, entry.bodyBytes),
                    route.targets(), exchange);
            this.lane = lane;
            this.entry = entry;
            this.route = route;
        }

        @Override
        protected List<Message> routedMessages() {
            return List.of(entry.destination.address);
        }

        @Override
        protected @Nullable BlockedReason blockingAlarm() {
            return session.blockingPredecessor(entry.destination.address, route) instanceof BlockedReason predecessor
                    ? predecessor
                    : session.alarm().blockPublish(lane.producer, route, entry.durable);
        }

        @Override
        protected Object[] orderKeys() {
            Destination to = entry.destination;
            return route == to.route || lane.producer.ordersPerTopic() ? to.orderKeys : targets();
        }

        @Override
        public long memoryBytes() {
            return 0;
        }

        @Override
        public long sizeBytes() {
            return 0;
        }

        @Override
        public int publishes() {
            return 0;
        }

        @Override
        protected int reportedMessages() {
            return 1 + (lane.requests.getLast() == this ? lane.waiting.size() : 0);
        }

        @Override
        protected long reportedBytes() {
            return entry.sizeBytes + (lane.requests.getLast() == this ? lane.waitingBytes : 0);
        }

        @Override
        protected void onBlockedReasonChanged(BlockedReason reason) {
            lane.reason = reason;
            lane.producer.onBlockedReasonChanged(reason);
        }

        @Override
        protected void onAdmitted() {
            reservedTargets = takeReserved();
            if (++lane.reading == 1 && entry.message != null) {
                store(entry.message);
            } else {
                reader.add(this);
            }
        }

        @Nullable
        Message residentMessage() {
            return entry.message;
        }

        @Nullable
        SpooledBatch batch() {
            return entry.batch;
        }

        Message decode(Message loaded) throws MalformedRecordException {
            return requireNonNull(entry.batch).decode(loaded, entry.index, session.host().config())
                    .scope(entry.destination.address.scope());
        }

        void store(Message message) {
            RoutedPublish publish = new RoutedPublish(
                    message.charge(message().charge()), route, exchange(), entry.completion, lane.producer);
            publisher.onAdmitted(publish.withTargets(targets(), routed()).withLateSubscribers(session.host()),
                    reservedTargets);
            lane.reading--;
            withdraw();
            if (entry.completion != null) {
                entry.completion.succeed(storage.loop());
            }
            lane.end(entry);
        }

        void onUnreadable(BrokerError error) {
            release(storage.loop(), null);
            lane.reading--;
            onRejected(error);
        }

        private void withdraw() {
            lane.requests.remove(this);
            submitted--;
        }

        @Override
        protected void onRejected(BrokerError error) {
            withdraw();
            lane.reject(entry, error);
        }

        @Override
        protected void onCancelled() {
            withdraw();
            lane.cancel(entry);
        }

        @Override
        public List<Message> messagesBlockedBy(CapacityAccount full) {
            return List.of(entry.destination.address);
        }

        @Override
        public void resubmit() {
            withdraw();
            lane.submit(entry);
        }

        @Override
        public String toString() {
            return lane.producer.description() + " of " + session;
        }
    }
}
