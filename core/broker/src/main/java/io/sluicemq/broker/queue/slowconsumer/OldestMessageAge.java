package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SteadyClock;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds the age of a queue's oldest ready message. A paged message counts as new until its record has been read. At
 * most one read is in flight; its result is cached until the head of that priority level changes.
 */
@LoopOwned
public final class OldestMessageAge {

    private static final long[] NONE_KNOWN = {};

    private final ReadyMessages ready;
    private final Loop loop;
    private final QueueJournal journal;
    private boolean reading;
    private long wallOriginMillis;
    private long checkedMillis;
    /** The latest step of the wall clock, and a time that no timestamp from after that step precedes. */
    private long stepMillis;
    private long stepEndMillis;
    /** The level where the next read starts: after the last unreadable head, so that it cannot starve the others. */
    private int nextLevel;
    /** Sequence number of the cached head of each level; empty before the first read. */
    private long[] knownSequences = NONE_KNOWN;
    /** Ready time of the cached head of each level; 0 if none is cached. */
    private long[] knownMillis = NONE_KNOWN;

    public OldestMessageAge(ReadyMessages ready, Loop loop, QueueJournal journal) {
        this.ready = ready;
        this.loop = loop;
        this.journal = journal;
        this.wallOriginMillis = SteadyClock.wallOriginMillis(loop);
        this.checkedMillis = loop.currentTimeMillis();
    }

    /** Returns when a message became deliverable, in epoch milliseconds; {@link Long#MAX_VALUE} if unknown. */
    public static long readySinceMillis(Message message) {
        return message.publishedMillis() == 0
                ? Long.MAX_VALUE
                : Math.max(message.publishedMillis(), message.notBeforeMillis());
    }

    /** Returns the ready time of the oldest message, in epoch milliseconds; {@link Long#MAX_VALUE} if none. */
    public long oldestReadyMillis() {
        long oldest = Long.MAX_VALUE;
        int unknown = 0;
        for (int level = 0; level < ready.levels(); level++) {
            if (!isHeadPaged(ready, level)) {
                oldest = Math.min(oldest, firstMillis(ready, level));
            } else if (isKnown(level)) {
                oldest = Math.min(oldest, knownMillis[level]);
            } else {
                unknown++;
            }
        }
        if (unknown > 0 && !reading) {
            read(unknown);
        }
        return oldest;
    }

    /**
     * Like {@link #oldestReadyMillis}, but a paged level keeps the result of its last read until the next one is
     * complete. A periodic caller therefore gets a result even if the head changes between all calls, as in a ring.
     *
     * @param mayRead whether this call may start a read
     */
    public long sampledMillis(boolean mayRead) {
        long oldest = mayRead ? oldestReadyMillis() : Long.MAX_VALUE;
        for (int level = 0; level < ready.levels(); level++) {
            boolean wasRead = knownMillis.length > 0 && knownMillis[level] != 0;
            if (isHeadPaged(ready, level)) {
                oldest = wasRead ? Math.min(oldest, knownMillis[level]) : oldest;
            } else {
                oldest = Math.min(oldest, firstMillis(ready, level));
                if (wasRead) {
                    knownMillis[level] = 0;
                }
            }
        }
        return oldest;
    }

    private static boolean isHeadPaged(ReadyMessages ready, int level) {
        return ready.first(level) == null
                && ready.hasPaged(level)
                && (ready.paged(level).isHeadStored() || ready.paged(level).firstMessage() == null);
    }

    private static long firstMillis(ReadyMessages ready, int level) {
        QueueEntry first = ready.first(level);
        if (first != null) {
            return readySinceMillis(first.queuedMessage());
        }
        return ready.hasPaged(level) && ready.paged(level).firstMessage() instanceof Message pinned
                ? readySinceMillis(pinned)
                : Long.MAX_VALUE;
    }

    private boolean isKnown(int level) {
        return knownMillis.length > 0
                && knownMillis[level] != 0
                && knownSequences[level] == ready.paged(level).firstSequence();
    }

    private void read(int count) {
        for (int level = 0; level < ready.levels(); level++) {
            if (isHeadPaged(ready, level) && !isKnown(level) && ready.paged(level).isHeadStored()) {
                reading = true;
                ready.paged(level).load(Long.MIN_VALUE, loaded -> {
                    reading = false;
                    if (loaded) {
                        oldestReadyMillis();
                    }
                });
                return;
            }
        }
        HeadReadCallback heads = new HeadReadCallback(count);
        for (int i = 0; i < ready.levels(); i++) {
            int level = (nextLevel + i) % ready.levels();
            if (isHeadPaged(ready, level) && !isKnown(level)) {
                heads.add(level);
            }
        }
        reading = true;
        journal.read(heads.positions, count, heads.bytes, heads);
    }

    private final class HeadReadCallback implements QueueJournal.MessageReadCallback {

        private final int[] levels;
        private final long[] sequences;
        private final long[] positions;
        private int requested;
        private int received;
        private long bytes;

        HeadReadCallback(int count) {
            levels = new int[count];
            sequences = new long[count];
            positions = new long[count];
        }

        void add(int level) {
            PagedIndex index = ready.paged(level);
            levels[requested] = level;
            sequences[requested] = index.firstSequence();
            positions[requested] = index.firstPosition();
            bytes += index.bytesToRead(index.firstSequence(), index.firstSequence());
            requested++;
        }

        @Override
        public void onMessage(Message message) {
            if (knownMillis.length == 0) {
                knownSequences = new long[ready.levels()];
                knownMillis = new long[ready.levels()];
            }
            int level = levels[received];
            knownSequences[level] = sequences[received];
            knownMillis[level] = readySinceMillis(message);
            received++;
        }

        @Override
        public void onComplete(int messages, @Nullable IOException failure) {
            reading = false;
            // An unreadable record is logged when it is read for delivery.
            nextLevel = received < requested ? (levels[received] + 1) % ready.levels() : 0;
        }
    }

    static Instant toInstant(long nanos, Loop loop) {
        return Instant.ofEpochMilli(loop.currentTimeMillis() - TimeUnit.NANOSECONDS.toMillis(loop.nanoTime() - nanos))
                .truncatedTo(ChronoUnit.SECONDS);
    }

    /** Like {@link #oldestReadyMillis}, but returns {@link Long#MAX_VALUE} instead of reading the journal. */
    public static long oldestKnownMillis(ReadyMessages ready) {
        long oldest = Long.MAX_VALUE;
        for (int level = 0; level < ready.levels(); level++) {
            if (isHeadPaged(ready, level)) {
                return Long.MAX_VALUE;
            }
            oldest = Math.min(oldest, firstMillis(ready, level));
        }
        return oldest;
    }

    /** A step of the wall clock does not count, or it would make every consumer with a message look slow. */
    long ageMillis(long sinceMillis) {
        long now = loop.currentTimeMillis();
        long step = SteadyClock.wallOriginMillis(loop) - wallOriginMillis;
        if (Math.abs(step) >= SteadyClock.MIN_STEP_MILLIS) {
            wallOriginMillis += step;
            stepMillis = step;
            stepEndMillis = checkedMillis + step;
        }
        checkedMillis = now;
        boolean precedesStep = sinceMillis < stepEndMillis || sinceMillis > now;
        return sinceMillis == Long.MAX_VALUE ? 0 : Math.max(0, now - sinceMillis - (precedesStep ? stepMillis : 0));
    }
}
