package io.sluicemq.broker.queue.index;

import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the selected blocks that an index has at the start, depth first and one at a time, and loads and releases some
 * of them. A block that cannot be read fails the search, but only after the other blocks have been visited.
 *
 * <p>The blocks that the search still needs are {@linkplain #isPinned pinned}, so that it opens each directory at most
 * once. If each leaf opened and wrote its directories again, the dead directories would make the new segments so sparse
 * that compaction selects them, without end.
 */
@LoopOwned
final class BlockSearch {

    /** @param parent the directory that held the block at the start; null if the index held it directly */
    private record Path(IndexBlock block, @Nullable Path parent) {}

    private final StoredIndex index;
    private final Predicate<IndexBlock> selected;
    private final BiPredicate<IndexBlock, BlockContents> mustLoad;
    private final Consumer<IndexBlock> onReleased;
    private final StoredIndex.ResultListener listener;

    private final ArrayDeque<Path> remaining = new ArrayDeque<>(0);
    /** The positions of the selected blocks that are known and have not been read. */
    private final Set<Long> unread = new HashSet<>();
    private @Nullable Path current;
    private boolean failed;

    /** @param onReleased receives each block that had to be loaded, once the index no longer has it */
    BlockSearch(StoredIndex index, Predicate<IndexBlock> selected, BiPredicate<IndexBlock, BlockContents> mustLoad,
            Consumer<IndexBlock> onReleased, StoredIndex.ResultListener listener) {
        this.index = index;
        this.selected = selected;
        this.mustLoad = mustLoad;
        this.onReleased = onReleased;
        this.listener = listener;
    }

    /** The listener runs at once if no block is selected. */
    void start() {
        push(index.blocks(), null);
        next();
    }

    /** Returns whether a block must not become part of a new directory, where the search would not find it. */
    boolean isPinned(IndexBlock block) {
        for (Path each = current; each != null; each = each.parent) {
            if (each.block.position() == block.position()) {
                return true;
            }
        }
        return unread.contains(block.position());
    }

    /** Call when a directory is replaced by its blocks, which a consumer may cause before the search has read it. */
    void onOpened(IndexBlock directory, List<IndexBlock> children) {
        if (unread.contains(directory.position())) {
            children.stream().filter(selected).forEach(each -> unread.add(each.position()));
        }
    }

    private void push(List<IndexBlock> blocks, @Nullable Path parent) {
        for (IndexBlock each : blocks.reversed()) {
            if (selected.test(each)) {
                remaining.push(new Path(each, parent));
                unread.add(each.position());
            }
        }
    }

    private void next() {
        current = remaining.poll();
        if (current instanceof Path path) {
            index.store().read(path.block, contents -> onRead(path, contents), _ -> {
                unread.remove(path.block.position());
                failed = true;
                next();
            });
        } else {
            listener.onResult(!failed);
        }
    }

    private void onRead(Path path, BlockContents contents) {
        unread.remove(path.block.position());
        push(contents.blocks(), path);
        if (!mustLoad.test(path.block, contents)) {
            next();
            return;
        }
        index.load(() -> nextToLoad(path), succeeded -> {
            index.releaseLoaded(path.block::equals);
            if (succeeded) {
                onReleased.accept(path.block);
            } else {
                failed = true;
            }
            next();
        });
    }

    /** Returns the block of a path that the index holds directly, or null if the whole path has been loaded. */
    private @Nullable IndexBlock nextToLoad(Path path) {
        for (Path each = path; each != null; each = each.parent) {
            long position = each.block.position();
            if (index.find(block -> block.position() == position) instanceof IndexBlock found) {
                return found;
            }
        }
        return null;
    }
}
