package io.sluicemq.broker.recovery;

import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.queue.checkpoint.IndexSection;
import io.sluicemq.broker.queue.checkpoint.RecoveredBlocks;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.queue.index.IndexEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;

/**
 * The lost index blocks of one level of a queue, and the messages that take their places. Compaction makes the ranges of
 * their positions overlap, so the blocks are filled together, by the order of the messages and the totals of the blocks.
 */
final class RebuiltLevel {

    private static final long NO_OFFSET = -1;

    /** A message that one of the blocks may have listed. The {@link IndexRebuilder} completes it. */
    static final class Candidate {
        RebuiltLevel level;
        /** The earliest known position. It is uncertain for a copy whose description is missing or corrupt. */
        long origin;
        boolean originIsCertain;
        boolean committed;
        /** The position of its transaction's commit; negative if it has none, or if that record is gone. */
        long commit = -1;
        long offset = NO_OFFSET;
        private CommitRecord.Publish message;
        private long[] positions;

        Candidate(RebuiltLevel level, long origin, CommitRecord.Publish message, boolean committed) {
            this.level = level;
            this.origin = origin;
            this.originIsCertain = origin == message.position();
            this.message = message;
            this.committed = committed;
            this.positions = new long[] {origin};
        }

        long position() {
            return message.position();
        }

        void moveTo(CommitRecord.Publish copy) {
            message = copy;
            positions = LongStream.concat(LongStream.of(positions), LongStream.of(copy.position())).toArray();
        }

        private boolean mayBeIn(IndexBlock block) {
            return offset != NO_OFFSET
                    ? spans(block, offset)
                    : LongStream.of(positions).anyMatch(each -> block.overlaps(each, each));
        }

        private long readyMillis() {
            return Math.max(message.publishedMillis(), message.notBeforeMillis());
        }
    }

    private final long queueId;
    private final RecoveredMessages messages;
    private final int level;

    /** In the order of the queue. */
    private final SequencedMap<IndexBlock, ArrayDeque<Candidate>> blocks = new LinkedHashMap<>();

    private final List<CommitRecord.Publish> inDoubt = new ArrayList<>();
    private final Map<IndexBlock, Long> previousSequences = new HashMap<>();
    private final LongPredicate usedSequences;
    private long corruptBytes;
    private long nextSequence;
    private long removedLater;
    private long candidates;

    /**
     * @param messages supplies the queue's rules for levels and times
     * @param usedSequences selects the sequence numbers of the entries outside the blocks
     * @param nextSequence above all sequence numbers of the level
     */
    RebuiltLevel(long queueId, RecoveredMessages messages, int level, LongPredicate usedSequences, long nextSequence) {
        this.queueId = queueId;
        this.messages = messages;
        this.level = level;
        this.usedSequences = usedSequences;
        this.nextSequence = nextSequence;
    }

    static RebuiltLevel of(RecoveredQueue queue, int level) {
        PagedIndex inMemory =
                level != IndexSection.SCHEDULED && queue.messages().level(level) instanceof PagedIndex index
                        ? index
                        : new PagedIndex();
        return new RebuiltLevel(queue.id(), queue.messages(), level, inMemory::contains, inMemory.nextSequence());
    }

    long queueId() {
        return queueId;
    }

    /** The level of an {@link IndexSection}. */
    int level() {
        return level;
    }

    List<IndexBlock> blocks() {
        return List.copyOf(blocks.keySet());
    }

    void add(RecoveredBlocks.LostBlock lost) {
        blocks.put(lost.block(), new ArrayDeque<>());
        previousSequences.put(lost.block(), lost.previousSequence());
    }

    /** Returns, from the last, the unused sequence numbers of a block and of the gap before it. */
    LongStream freeSequences(IndexBlock block) {
        long previous = previousSequences.getOrDefault(block, -1L);
        return LongStream.iterate(block.lastSequence(),
                each -> each > previous, each -> each - 1)
                .filter(each -> !usedSequences.test(each));
    }

    boolean covers(long position) {
        return blocks.keySet().stream().anyMatch(each -> each.overlaps(position, position));
    }

    boolean accepts(CommitRecord.Publish message) {
        return messages.mayBeInLevel(level, message);
    }

    void onCorrupt(long from, long to) {
        corruptBytes += blocks.keySet().stream().anyMatch(each -> each.overlaps(from, to - 1)) ? to - from : 0;
    }

    /** Returns whether the scan has skipped bytes that may have held messages of the blocks. */
    boolean hasCorruptRecords() {
        return corruptBytes > 0;
    }

    /** Returns whether the skipped bytes are enough to have held the {@link #missing} messages. */
    boolean explainsMissing() {
        long bytes = blocks.keySet().stream().mapToLong(each -> each.totals().portionBytes()).sum();
        long found = blocks.values().stream().flatMap(ArrayDeque::stream).mapToLong(each -> entryOf(each).portion())
                .sum();
        // The sizes of the other messages that the blocks listed are unknown.
        boolean hasOthers = removedLater > 0 || !inDoubt.isEmpty();
        return missing() == 0 || (hasCorruptRecords() && (hasOthers || bytes - found <= corruptBytes));
    }

    boolean hasOffset(long offset) {
        return blocks.keySet().stream().anyMatch(each -> spans(each, offset));
    }

    private static boolean spans(IndexBlock block, long sequence) {
        return block.firstSequence() <= sequence && sequence <= block.lastSequence();
    }

    void onRemovedAfterCheckpoint() {
        removedLater++;
    }

    private long listed() {
        return blocks.keySet().stream().mapToLong(each -> each.totals().entries()).sum();
    }

    private boolean hasOffsets() {
        return level != IndexSection.SCHEDULED && messages.keepsSequenceNumbers();
    }

    void distribute(List<Candidate> found) {
        candidates = found.size();
        // Blocks list only committed messages, so the totals can stand in for the commits of deleted segments.
        boolean allListed = found.size() + removedLater == listed();
        Comparator<Candidate> order = Comparator.comparingLong((Candidate each) -> Math.max(each.origin, each.commit))
                .thenComparingLong(each -> each.origin);
        if (found.stream().anyMatch(each -> !each.originIsCertain || each.message.notBeforeMillis() != 0)) {
            order = Comparator.comparingLong(Candidate::readyMillis).thenComparing(order);
        }
        // Messages leave from the head, so the newest are the surest to belong here. Offsets are surer still.
        List<Candidate> sorted = found.stream()
                .sorted(Comparator.comparing((Candidate each) -> each.offset != NO_OFFSET).thenComparing(order))
                .toList();
        // Removed messages that have come back take the sequence numbers that they had left unused.
        boolean fillsGaps = level != IndexSection.SCHEDULED && !hasOffsets()
                && found.stream().filter(each -> each.committed).count() + removedLater > listed();
        Map<IndexBlock, Long> capacities = new HashMap<>();
        blocks.keySet().forEach(block -> capacities.put(block,
                fillsGaps ? freeSequences(block).limit(found.size()).count() : block.totals().entries()));
        for (Candidate each : sorted.reversed()) {
            if (each.committed || allListed) {
                place(each, capacities);
            } else {
                inDoubt.add(each.message);
            }
        }
    }

    private void place(Candidate message, Map<IndexBlock, Long> capacities) {
        if (level == IndexSection.SCHEDULED) { // recovery sorts them by due time, and then by this order
            blocks.firstEntry().getValue().addFirst(message);
            return;
        }
        ArrayDeque<Candidate> target = null;
        for (Map.Entry<IndexBlock, ArrayDeque<Candidate>> each : blocks.reversed().entrySet()) {
            if (message.mayBeIn(each.getKey())) {
                target = each.getValue();
                if (target.size() < capacities.getOrDefault(each.getKey(), 0L)) {
                    target.addFirst(message);
                    return;
                }
            }
        }
        // A stream has no gaps, so a message beyond its offsets is one that retention has removed.
        if (target != null && !hasOffsets()) {
            target.addFirst(message);
        }
    }

    private ArrayDeque<Candidate> messagesOf(IndexBlock block) {
        return blocks.getOrDefault(block, new ArrayDeque<>());
    }

    /** Returns the entries that replace a block. Call once. */
    List<IndexEntry> takeEntries(IndexBlock block) {
        if (hasOffsets()) {
            return withOffsets(block);
        }
        List<IndexEntry> entries =
                messagesOf(block).stream().map(this::entryOf).toList();
        if (level == IndexSection.SCHEDULED) {
            return entries;
        }
        // If the numbers are too few, the oldest messages have probably been removed, and go to the end of the queue.
        long[] free = freeSequences(block).limit(entries.size()).sorted().toArray();
        List<IndexEntry> numbered = new ArrayList<>();
        for (int i = 0; i < entries.size(); i++) {
            IndexEntry each = entries.get((i + entries.size() - free.length) % entries.size());
            numbered.add(numbered(each, i < free.length ? free[i] : nextSequence++, each.expiresAtMillis()));
        }
        return numbered;
    }

    private IndexEntry entryOf(Candidate found) {
        return messages.rebuildEntry(found.message);
    }

    private static IndexEntry numbered(IndexEntry entry, long sequence, long millis) {
        return new IndexEntry(sequence, entry.location(), entry.portion(), entry.headerBytes(), entry.bodyBytes(),
                millis);
    }

    private List<IndexEntry> withOffsets(IndexBlock block) {
        Map<Long, Candidate> byOffset = new TreeMap<>();
        messagesOf(block).stream().filter(each -> each.offset != NO_OFFSET)
                .forEach(each -> byOffset.put(each.offset, each));
        long free = block.firstSequence();
        for (Candidate each : messagesOf(block)) {
            while (each.offset == NO_OFFSET && byOffset.putIfAbsent(free, each) != null) {
                free++;
            }
        }
        List<IndexEntry> entries = new ArrayList<>();
        long millis = block.earliestMillis();
        for (Map.Entry<Long, Candidate> each : byOffset.entrySet()) {
            IndexEntry entry = entryOf(each.getValue());
            millis = Math.clamp(entry.expiresAtMillis(), millis, block.latestMillis());
            entries.add(numbered(entry, each.getKey(), millis));
        }
        return entries;
    }

    /** Returns whether a stream's block has a message whose offset no intact record states. */
    boolean derivesOffsets(IndexBlock block) {
        return hasOffsets() && messagesOf(block).stream().anyMatch(each -> each.offset == NO_OFFSET);
    }

    long restored() {
        return blocks.values().stream().mapToLong(ArrayDeque::size).sum();
    }

    long lastPosition() {
        return blocks.values().stream().flatMap(ArrayDeque::stream).mapToLong(each -> each.message.position()).max()
                .orElse(0);
    }

    /** The transactional messages for which nothing proves a commit, oldest first. */
    List<CommitRecord.Publish> inDoubt() {
        return inDoubt.reversed();
    }

    long missing() {
        return Math.max(0, listed() - restored() - inDoubt.size() - removedLater);
    }

    /** Returns whether the search has found just as many messages as the blocks listed, each with its place. */
    boolean isExact() {
        return !hasCorruptRecords() && candidates == listed() && restored() == listed()
                && blocks.keySet().stream().noneMatch(this::derivesOffsets);
    }

    RebuildReport report() {
        return new RebuildReport(queueId, blocks.firstEntry().getKey().position(), blocks.size(), restored(), missing(),
                surplus());
    }

    /** Returns how many of the restored messages may have been removed by a record in a deleted segment. */
    long surplus() {
        return Math.clamp(restored() + removedLater - listed(), 0, restored());
    }
}
