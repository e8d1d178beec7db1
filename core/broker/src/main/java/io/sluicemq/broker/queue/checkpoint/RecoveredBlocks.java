package io.sluicemq.broker.queue.checkpoint;

import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.queue.index.IndexEntry;
import io.sluicemq.store.CorruptJournalException;
import io.sluicemq.store.JournalReplayVisitor;
import io.sluicemq.store.RecordSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The index blocks that a checkpoint lists for one queue. Recovery loads only the leaves that the replay changes. It reads
 * another leaf only if its summary cannot tell which segment its messages are in.
 */
public final class RecoveredBlocks {

    /** Applies the replay to the entries of the blocks. */
    interface Replay {

        /** Returns whether a message with a position in {@code [lowest, highest]} may have to be in memory. */
        boolean affects(long lowest, long highest);

        void onLoaded(int level, List<IndexEntry> entries);
    }

    /**
     * A block that is missing or corrupt. The level is that of its {@link IndexSection}.
     *
     * @param previousSequence the last sequence number of the preceding block, or -1
     */
    public record LostBlock(int level, IndexBlock block, long previousSequence) {}

    /** Recovery needs a block that is missing or corrupt. */
    public static final class LostBlockException extends UncheckedIOException {
        private static final long serialVersionUID = 1L;

        LostBlockException(CorruptJournalException cause) {
            super(cause);
        }
    }

    private final Map<Integer, List<IndexBlock>> byLevel = new TreeMap<>();
    private final Map<Long, List<IndexEntry>> rebuilt = new HashMap<>(0);
    private final RecordSource source;
    private long retained;

    RecoveredBlocks(RecordSource source) {
        this.source = source;
    }

    void add(int level, List<IndexBlock> blocks) {
        byLevel.computeIfAbsent(level, _ -> new ArrayList<>()).addAll(blocks);
    }

    void addRebuilt(long position, List<IndexEntry> entries) {
        rebuilt.computeIfAbsent(position, _ -> new ArrayList<>()).addAll(entries);
    }

    List<IndexBlock> of(int level) {
        return byLevel.getOrDefault(level, List.of());
    }

    long entries() {
        return byLevel.values().stream().flatMap(List::stream).mapToLong(each -> each.totals().entries()).sum();
    }

    /** Returns the number of blocks that {@link #apply} has retained. */
    long retained() {
        return retained;
    }

    /** Loads the affected leaves, and retains the other blocks and their messages. */
    void apply(Replay replay, JournalReplayVisitor.LiveRecords live) {
        byLevel.replaceAll((level, blocks) -> apply(level, blocks, replay, live));
    }

    private List<IndexBlock> apply(int level, List<IndexBlock> blocks, Replay replay,
            JournalReplayVisitor.LiveRecords live) {
        List<IndexBlock> remaining = new ArrayList<>(blocks.size());
        for (IndexBlock block : blocks) {
            boolean unchanged;
            if (rebuilt.remove(block.position()) instanceof List<IndexEntry> entries) {
                replay.onLoaded(level, entries);
                unchanged = false;
            } else if (block.isDirectory()) {
                List<IndexBlock> before = read(block).blocks();
                List<IndexBlock> after = apply(level, before, replay, live);
                unchanged = after.equals(before);
                remaining.addAll(unchanged ? List.of() : after);
            } else {
                unchanged = retainOrLoad(level, block, replay, live);
            }
            if (unchanged) {
                live.retain(block.position(), block.retainedBytes());
                retained++;
                remaining.add(block);
            } else {
                live.keepForCheckpoints(block.position());
            }
        }
        return remaining;
    }

    /** Returns whether the leaf is unaffected, so that its messages have been retained. */
    private boolean retainOrLoad(int level, IndexBlock leaf, Replay replay, JournalReplayVisitor.LiveRecords live) {
        boolean overlaps = replay.affects(leaf.minPosition(), leaf.maxPosition());
        if (!overlaps && live.retainAll(leaf.minPosition(), leaf.maxPosition(), leaf.totals().portionBytes(),
                leaf.totals().entries())) {
            return true;
        }
        List<IndexEntry> entries = read(leaf).entries();
        if (overlaps && entries.stream().anyMatch(each -> replay.affects(each.position(), each.position()))) {
            replay.onLoaded(level, entries);
            return false;
        }
        entries.forEach(each -> live.retain(each.position(), each.portion()));
        return true;
    }

    private BlockContents read(IndexBlock block) {
        try {
            return BlockContents.ofRecord(block, source.read(block.position(), block.payloadBytes()));
        } catch (CorruptJournalException e) {
            throw new LostBlockException(e);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Visits the entries of the intact blocks while {@code proceed} is true, and returns the other blocks. */
    List<LostBlock> forEach(BooleanSupplier proceed, Consumer<IndexEntry> action) {
        List<LostBlock> lost = new ArrayList<>();
        byLevel.forEach((level, blocks) -> {
            ArrayDeque<IndexBlock> unread = new ArrayDeque<>(blocks);
            long previous = -1;
            while (proceed.getAsBoolean() && unread.poll() instanceof IndexBlock block) {
                try {
                    if (!rebuilt.containsKey(block.position())) {
                        BlockContents contents = read(block);
                        contents.blocks().reversed().forEach(unread::addFirst);
                        contents.entries().forEach(action);
                        previous = block.isDirectory() ? previous : block.lastSequence();
                    }
                } catch (LostBlockException e) {
                    lost.add(new LostBlock(level, block, previous));
                    previous = block.lastSequence();
                }
            }
        });
        return lost;
    }
}
