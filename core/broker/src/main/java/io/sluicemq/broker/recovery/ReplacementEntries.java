package io.sluicemq.broker.recovery;

import io.sluicemq.broker.queue.checkpoint.IndexSection;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.queue.index.IndexEntry;
import io.sluicemq.broker.queue.index.ScheduledMessage;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * Fits the messages of a {@link RebuiltLevel} to the totals of its blocks, which a running queue has already counted. A
 * message whose record is corrupt gets a <em>placeholder</em>: an entry that cannot be read either, so that the queue
 * quarantines it like any corrupt message.
 */
final class ReplacementEntries {

    /** No record begins at this offset of a block's record, where the upper half of the queue ID reads as no length. */
    private static final int PLACEHOLDER_OFFSET = 16;

    private final RebuiltLevel level;
    private final Map<IndexBlock, List<IndexEntry>> byBlock = new TreeMap<>();
    /** The part of the totals that no entry has yet. */
    private IndexBlock.Totals rest = IndexBlock.Totals.NONE;

    private ReplacementEntries(RebuiltLevel level) {
        this.level = level;
    }

    /** @throws IOException if the messages cannot be those that the blocks listed */
    static Map<IndexBlock, List<IndexEntry>> of(RebuiltLevel level) throws IOException {
        require(level.surplus() == 0, "acknowledged messages cannot be told from the queued ones");
        require(level.explainsMissing(), "some of its messages were not found");
        ReplacementEntries result = new ReplacementEntries(level);
        result.takeIntact();
        result.addPlaceholders();
        result.spreadHeaderBytes();
        return result.byBlock;
    }

    private static void require(boolean condition, String problem) throws IOException {
        if (!condition) {
            throw new IOException(problem);
        }
    }

    private boolean isScheduled() {
        return level.level() == IndexSection.SCHEDULED;
    }

    private void takeIntact() throws IOException {
        ArrayDeque<IndexEntry> unassigned = new ArrayDeque<>();
        for (IndexBlock block : level.blocks()) {
            unassigned.addAll(level.takeEntries(block)); // the first block gets all scheduled messages
            List<IndexEntry> entries = new ArrayList<>();
            while (!unassigned.isEmpty() && entries.size() < block.totals().entries()) {
                entries.add(isScheduled() ? unassigned.remove() : withExpiryOf(block, unassigned.remove()));
            }
            require(isScheduled() || (unassigned.isEmpty()
                    && entries.stream().allMatch(each -> each.sequence() <= block.lastSequence())),
                    "a block has too many messages");
            byBlock.put(block, entries);
            rest = rest.plus(block.totals(), 1).plus(IndexBlock.Totals.of(entries, false), -1);
        }
        require(rest.entries() == 0 || level.inDoubt().isEmpty(), "the commit of some of its messages is unknown");
        require(LongStream.of(rest.portionBytes(), rest.bodyBytes()).allMatch(
                bytes -> bytes == 0 || (bytes > 0 && rest.entries() > 0))
                && rest.expiring() >= 0 && rest.expiring() <= rest.entries(),
                "the messages do not match the totals of the blocks");
    }

    /** A policy may have changed the queue's TTL since the message arrived. */
    private static IndexEntry withExpiryOf(IndexBlock block, IndexEntry entry) {
        return new IndexEntry(entry.sequence(), entry.location(), entry.portion(), 0, entry.bodyBytes(),
                Math.clamp(entry.expiresAtMillis(), block.earliestMillis(), block.latestMillis()));
    }

    private void addPlaceholders() throws IOException {
        for (Map.Entry<IndexBlock, List<IndexEntry>> each : byBlock.entrySet()) {
            IndexBlock block = each.getKey();
            List<IndexEntry> entries = each.getValue();
            long missing = block.totals().entries() - entries.size();
            Set<Long> used = entries.stream().map(IndexEntry::sequence).collect(Collectors.toSet());
            long[] sequences = (isScheduled()
                    ? LongStream.generate(() -> ScheduledMessage.UNNUMBERED)
                    : level.freeSequences(block).filter(sequence -> !used.contains(sequence))).limit(missing).toArray();
            require(sequences.length == missing, "a block has too few sequence numbers");
            TreeMap<Long, Long> times = new TreeMap<>(Map.of(Long.MIN_VALUE, block.earliestMillis()));
            entries.stream().filter(entry -> entry.dueAtMillis() != QueueEntry.NEVER)
                    .forEach(entry -> times.put(entry.sequence(), entry.dueAtMillis()));
            for (long sequence : sequences) { // the times of a stream must ascend
                entries.add(placeholder(block, sequence, times.floorEntry(sequence).getValue()));
            }
            entries.sort(Comparator.comparingLong(IndexEntry::sequence));
        }
    }

    private IndexEntry placeholder(IndexBlock block, long sequence, long millis) {
        IndexEntry entry = new IndexEntry(sequence, block.position() + PLACEHOLDER_OFFSET,
                (int) (rest.portionBytes() / rest.entries()), 0, (int) (rest.bodyBytes() / rest.entries()),
                rest.expiring() > 0 ? Math.min(millis, QueueEntry.NEVER - 1) : QueueEntry.NEVER, 0,
                isScheduled() ? millis : 0);
        rest = rest.plus(IndexBlock.Totals.of(List.of(entry), false), -1);
        return entry;
    }

    /** The queue corrects the size of each message when it reads the message. */
    private void spreadHeaderBytes() {
        byBlock.forEach((block, entries) -> {
            long bytes = block.totals().headerBytes();
            for (int i = 0; i < entries.size(); i++) {
                IndexEntry each = entries.get(i);
                entries.set(i, new IndexEntry(each.sequence(), each.location(), each.portion(),
                        (int) ((bytes + i) / entries.size()), each.bodyBytes(), each.expiresAtMillis(), each.level(),
                        each.notBeforeMillis()));
            }
        });
    }
}
