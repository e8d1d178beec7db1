package io.sluicemq.broker.journal;

import io.sluicemq.api.Completion;
import io.sluicemq.api.Message;
import io.sluicemq.api.MessageFormat;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.store.Log;
import io.sluicemq.store.LogListener;
import io.sluicemq.store.LogPort;
import io.sluicemq.store.LogState;
import io.sluicemq.store.ReadBatch;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes one event loop's messages, queue updates and topology changes to the journal, and signals completions when
 * they are durable.
 *
 * <p>Removals and topology changes are never rejected: without capacity they are buffered here and written first.
 * Appending a message can fail, and the caller must then wait.
 *
 * <p>Invariants: waiters are ordered by position, so one event completes all that became durable. A record is released
 * only after its removal is durable, so recovery never needs a deleted segment.
 */
@LoopOwned
public final class Journal implements LogListener {

    /** Position value: the message is not in the journal. */
    public static final long NONE = -1;

    /** Position value: the message exceeds the maximum record size. */
    public static final long TOO_LONG = -2;

    private static final int MOST_REMOVED = 32 << 10;
    private static final int NAME_SLOTS = 64;

    /** Receives journal events on the owning loop. */
    public interface Owner {
        /** A failed append may now succeed. */
        void room();

        void stateChanged(LogState state);

        /** A segment has no live records left. */
        void segmentEmptied();
    }

    private record WaitingRead(long[] positions, int count, ReadBatch batch) {}

    private record Names(MessageFormat format, String exchange, String routingKey, byte[] encoded) {}

    private final Log log;
    private final Loop loop;
    private final Owner owner;
    private final LogPort port;
    private final DurableWaits waits = new DurableWaits();
    private final Names[] names = new Names[NAME_SLOTS];
    private final TurnRecord turn = new TurnRecord();
    private final Runnable flush = this::flushAtTurnEnd;
    private List<Runnable> beforeFlush = new ArrayList<>();
    /** Encoded topology changes waiting for capacity. */
    private final ArrayDeque<byte[]> pending = new ArrayDeque<>();
    private final ArrayDeque<Completion> barriers = new ArrayDeque<>();
    /** Reads over the in-flight limit. The completion of an earlier read starts them. */
    private final ArrayDeque<WaitingRead> waitingReads = new ArrayDeque<>();
    private Removed removed = new Removed();
    private Removed removedBefore = new Removed();
    private Removed spareRemoved;
    private final long[] pagedFor = new long[1];
    private int lastLength;
    private int lastQueues = 1;
    private boolean flushPlanned;
    private long watchedEnd = Long.MAX_VALUE;
    private Runnable endReached;

    public Journal(Log log, Loop loop, Owner owner) {
        this.log = log;
        this.loop = loop;
        this.owner = owner;
        this.port = log.attach(loop, this);
    }

    // ---- messages

    /**
     * Appends a message. Each target queue retains {@link #lastShare} bytes of the record.
     *
     * @return the position, or {@link #NONE} if there is no capacity, in which case {@link Owner#room} follows
     */
    public long append(Message message, long[] queueIds) {
        return append(RecordType.MESSAGE, message, queueIds);
    }

    /** Appends a message that takes effect only when a commit record references it. */
    public long appendBody(Message message, long[] queueIds) {
        return append(RecordType.BODY, message, queueIds);
    }

    /**
     * Pages out a message in a record that recovery ignores. Call {@link #unpage} once it is paged in or removed.
     *
     * @return the position, {@link #TOO_LONG}, or {@link #NONE}, in which case {@link Owner#room} follows
     */
    public long page(Message message, long queueId) {
        pagedFor[0] = queueId;
        byte[] encodedNames = names(message);
        int length = MessageRecord.length(message, encodedNames, 1);
        if (length > maxRecordBytes()) {
            return TOO_LONG;
        }
        // Preserve the message's age; expiry is not computed from this record.
        long published = message.publishedMillis() == 0 ? loop.currentTimeMillis() : message.publishedMillis();
        return append(RecordType.PAGED, message, encodedNames, length, pagedFor, published);
    }

    /** Releases a paged-out record immediately, which is safe because recovery ignores it. */
    public void unpage(long position, int share) {
        if (log.release(position, share, 1)) {
            owner.segmentEmptied();
        }
    }

    private long append(int type, Message message, long[] queueIds) {
        byte[] encodedNames = names(message);
        int length = MessageRecord.length(message, encodedNames, queueIds.length);
        return append(type, message, encodedNames, length, queueIds, loop.currentTimeMillis());
    }

    private long append(
            int type, Message message, byte[] encodedNames, int length, long[] queueIds, long publishedMillis) {
        int queues = queueIds.length;
        long position = port.claim(length);
        if (position == LogPort.NO_ROOM) {
            return NONE;
        }
        boolean complete = false;
        try {
            MessageRecord.encode(
                    port.payload(), message, encodedNames, queueIds, queues, publishedMillis);
            complete = true;
        } finally {
            if (complete) {
                port.commit(type);
            } else {
                port.abort();
            }
        }
        lastLength = length;
        lastQueues = queues;
        log.retain(position, (long) lastShare() * queues, queues);
        checkEnd(position);
        return position;
    }

    /** The payload size of the last message record written. */
    public int lastLength() {
        return lastLength;
    }

    /** The per-queue {@link #share} of the last message record written. */
    public int lastShare() {
        return share(lastLength, lastQueues);
    }

    /** The bytes of a record that each of its queues retains. */
    public static int share(int payloadBytes, int queues) {
        return payloadBytes / queues;
    }

    private byte[] names(Message message) {
        int hash = message.exchange().hashCode() * 31 + message.routingKey().hashCode();
        int slot = (hash ^ hash >>> 16) & NAME_SLOTS - 1;
        Names known = names[slot];
        if (known == null
                || known.format != message.format()
                || !known.routingKey.equals(message.routingKey())
                || !known.exchange.equals(message.exchange())) {
            known = new Names(message.format(), message.exchange(), message.routingKey(), MessageRecord.names(message));
            names[slot] = known;
        }
        return known.encoded;
    }

    // ---- durability

    /** Fulfils an existing obligation of {@code completion} when the record at {@code position} is durable. */
    public void await(long position, Completion completion) {
        awaitPosition(position, meeting(completion));
    }

    private Runnable meeting(Completion completion) {
        return completion.loop() == loop ? completion : () -> completion.met(loop);
    }

    /** Fulfils an existing obligation when all of this loop's changes so far are durable. */
    public void awaitAll(Completion completion) {
        if (!flush()) {
            barriers.add(completion);
        } else {
            awaitPosition(log.end() - 1, meeting(completion));
        }
    }

    private void awaitPosition(long position, Runnable action) {
        boolean first = waits.isEmpty();
        if (first && !port.await(position)) {
            action.run();
            return;
        }
        waits.add(position, action);
    }

    @Override
    public void durable(long position) {
        long durable = position;
        do {
            waits.run(durable);
            durable = log.durable();
        } while (!waits.isEmpty() && !port.await(waits.first()));
    }

    // ---- queue updates

    /** Records a removal. Once it is durable, releases the message and signals {@code completion}, if not null. */
    public void removed(long queueId, long position, int share, Completion completion) {
        turn.removed(queueId, position);
        removed.add(position, share);
        if (completion != null) {
            removed.completions.add(completion);
        }
        if (removed.size >= MOST_REMOVED) {
            flush();
        } else {
            planFlush();
        }
    }

    /** Records that the queue's messages up to and including {@code position} may have been delivered. */
    public void delivered(long queueId, long position) {
        turn.delivered(queueId, position);
        planFlush();
    }

    /** Records a message's total number of failed deliveries. */
    public void failed(long queueId, long position, int count) {
        turn.failed(queueId, position, count);
        planFlush();
    }

    /** Like {@code removed}, for a removal already recorded by a commit or a queue deletion. */
    public void removedBefore(long position, int share, Completion completion) {
        if (removedBefore.isEmpty()) {
            planFlush();
        }
        removedBefore.add(position, share);
        if (completion != null) {
            removedBefore.completions.add(completion);
        }
    }

    /** Runs {@code task} once before the buffered queue updates are written. */
    public void beforeFlush(Runnable task) {
        beforeFlush.add(task);
        planFlush();
    }

    private void planFlush() {
        if (!flushPlanned) {
            flushPlanned = true;
            loop.atTurnEnd(flush);
        }
    }

    private void flushAtTurnEnd() {
        flushPlanned = false;
        flush();
    }

    /** Writes the buffered queue updates. Returns false if they must wait for {@link #room}. */
    private boolean flush() {
        if (!beforeFlush.isEmpty()) {
            List<Runnable> due = beforeFlush;
            beforeFlush = new ArrayList<>();
            due.forEach(Runnable::run);
        }
        if (!pending.isEmpty()) {
            return false;
        }
        if (!removedBefore.isEmpty()) {
            Removed done = removedBefore;
            removedBefore = new Removed();
            awaitPosition(log.end() - 1, done);
        }
        if (turn.isEmpty()) {
            return true;
        }
        long position = port.claimReserved(turn.length());
        if (position == LogPort.NO_ROOM) {
            return false;
        }
        boolean complete = false;
        try {
            turn.writeTo(port.payload());
            complete = true;
        } finally {
            if (complete) {
                port.commit(RecordType.TURN);
            } else {
                port.abort();
            }
        }
        turn.clear();
        checkEnd(position);
        if (!removed.isEmpty()) {
            Removed done = removed;
            removed = takeRemoved();
            awaitPosition(position, done);
        }
        return true;
    }

    private Removed takeRemoved() {
        Removed taken = spareRemoved == null ? new Removed() : spareRemoved;
        spareRemoved = null;
        return taken;
    }

    /** Records to release once their removal is durable. */
    private final class Removed implements Runnable {

        private static final int KEPT = 1024;

        private long[] positions = new long[16];
        private int[] shares = new int[16];
        private int size;
        private final List<Completion> completions = new ArrayList<>(0);

        boolean isEmpty() {
            return size == 0;
        }

        void add(long position, int share) {
            if (size == positions.length) {
                positions = java.util.Arrays.copyOf(positions, size * 2);
                shares = java.util.Arrays.copyOf(shares, size * 2);
            }
            positions[size] = position;
            shares[size++] = share;
        }

        @Override
        public void run() {
            boolean emptied = false;
            for (int i = 0; i < size; i++) {
                emptied |= log.release(positions[i], shares[i], 1);
            }
            size = 0;
            if (emptied) {
                owner.segmentEmptied();
            }
            for (int i = 0; i < completions.size(); i++) {
                completions.get(i).met(loop);
            }
            completions.clear();
            if (spareRemoved == null && positions.length <= KEPT) {
                spareRemoved = this;
            }
        }
    }

    /** Transfers a queue's share of a record to the copy made by compaction. */
    public void moved(long from, long to, int share) {
        log.retain(to, share, 1);
        if (log.release(from, share, 1)) {
            owner.segmentEmptied();
        }
    }

    // ---- topology and transactions

    /** Appends a topology change, buffering it if there is no capacity. */
    public void append(TopologyRecord record) {
        byte[] next = record.encode();
        if (!pending.isEmpty() || !write(next)) {
            pending.add(next);
        }
    }

    /** Appends a topology change, or returns false, in which case {@link Owner#room} follows. */
    public boolean tryAppend(TopologyRecord record) {
        return pending.isEmpty() && write(record.encode());
    }

    private boolean write(byte[] topologyRecord) {
        long position = port.claimReserved(topologyRecord.length);
        if (position == LogPort.NO_ROOM) {
            return false;
        }
        port.payload().put(topologyRecord);
        port.commit(RecordType.TOPOLOGY);
        checkEnd(position);
        return true;
    }

    /**
     * Appends a commit record. A transaction with only acknowledgements is accepted even when the disk is full.
     *
     * @return the position, or {@link #NONE} if there is no capacity
     */
    public long commit(List<CommitRecord.Publish> publishes, TurnRecord settlements) {
        int length = CommitRecord.length(publishes, settlements);
        long position = publishes.isEmpty() ? port.claimReserved(length) : port.claim(length);
        if (position == LogPort.NO_ROOM) {
            return NONE;
        }
        boolean complete = false;
        try {
            CommitRecord.encode(port.payload(), publishes, settlements);
            complete = true;
        } finally {
            if (complete) {
                port.commit(RecordType.COMMIT);
            } else {
                port.abort();
            }
        }
        checkEnd(position);
        return position;
    }

    /** Whether the commit record is within the maximum record size. */
    public boolean fits(List<CommitRecord.Publish> publishes, TurnRecord settlements) {
        return CommitRecord.length(publishes, settlements) <= maxRecordBytes();
    }

    public int maxRecordBytes() {
        return log.options().maxRecordBytes();
    }

    /** Releases a transactional message that will never be committed. */
    public void abandon(long position, int share, int queues) {
        if (log.release(position, (long) share * queues, queues)) {
            owner.segmentEmptied();
        }
    }

    // ---- reading

    /** Reads records asynchronously, in request order. The callback runs on this loop. */
    public void read(long[] positions, int count, ReadBatch batch) {
        ReadBatch watched = new ReadBatch() {
            @Override
            public void record(long position, int type, java.nio.ByteBuffer payload) {
                batch.record(position, type, payload);
            }

            @Override
            public void done(int records, java.io.IOException failure) {
                batch.done(records, failure);
                startReads();
            }
        };
        waitingReads.add(new WaitingRead(positions, count, watched));
        if (waitingReads.size() == 1) {
            startReads();
        }
    }

    private void startReads() {
        for (WaitingRead next = waitingReads.peek(); next != null; next = waitingReads.peek()) {
            if (!port.read(next.positions(), 0, next.count(), next.batch())) {
                return;
            }
            waitingReads.poll();
        }
    }

    // ---- journal events

    @Override
    public void room() {
        while (!pending.isEmpty()) {
            if (!write(pending.peek())) {
                return;
            }
            pending.poll();
        }
        if (!flush()) {
            return;
        }
        while (!barriers.isEmpty()) {
            awaitPosition(log.end() - 1, meeting(barriers.poll()));
        }
        owner.room();
    }

    @Override
    public void stateChanged(LogState state) {
        owner.stateChanged(state);
    }

    public LogState state() {
        return log.state();
    }

    /** Advances the end of the journal; returns false if there is no capacity. */
    public boolean moveOn() {
        if (port.claimReserved(0) == LogPort.NO_ROOM) {
            return false;
        }
        port.abort();
        return true;
    }

    /** Runs {@code task} once when this loop writes at or after {@code end}, or now if the journal has reached it. */
    public void watchEnd(long end, Runnable task) {
        watchedEnd = end;
        endReached = task;
        checkEnd(log.end());
    }

    private void checkEnd(long position) {
        if (position >= watchedEnd) {
            watchedEnd = Long.MAX_VALUE;
            endReached.run();
        }
    }
}
