package io.sluicemq.broker.queue.index;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.Jobs;
import io.sluicemq.base.Loop;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.testkit.ManualLoopGroup;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Counts the work of searches in an index of scheduled messages whose directories all overlap. */
class BlockSearchTest {

    private static final int COUNT = 4_000;
    /** The messages are below this position, their copies above it, and the blocks above those. */
    private static final long COPIES = 1 << 20;

    private final ManualLoopGroup loops = new ManualLoopGroup(1);
    private final CountingStore store = new CountingStore();
    private final ScheduledIndex index = new ScheduledIndex(store, () -> {}, _ -> {});
    private final List<Long> completed = new ArrayList<>();
    private int blocks;

    private final class CountingStore implements IndexBlockStore {
        final Map<Long, BlockContents> written = new HashMap<>();
        final Set<Long> retained = new TreeSet<>();
        long unreadable;
        int reads;
        int writes;

        @Override
        public Jobs jobs() {
            return loop().jobs(Holder.BROKER);
        }

        @Override
        public Loop loop() {
            return loops.get(0);
        }

        @Override
        public int leafEntries() {
            return 8;
        }

        @Override
        public int maxScheduledEntries() {
            return 32;
        }

        @Override
        public IndexBlock write(BlockContents contents, long firstSequence, long lastSequence) {
            long position = 2 * COPIES + 8L * written.size();
            writes++;
            written.put(position, contents);
            retained.add(position);
            return contents.summarize(position, 1, firstSequence, lastSequence);
        }

        @Override
        public void whenWritable(Runnable task) {
            throw new AssertionError("no write was refused");
        }

        @Override
        public void read(IndexBlock block, Consumer<BlockContents> onRead, Consumer<IOException> onFailed) {
            reads++;
            loop().execute(block.position() == unreadable
                    ? () -> onFailed.accept(new IOException("unreadable"))
                    : () -> onRead.accept(written.get(block.position())));
        }

        @Override
        public void onBlockRemoved(IndexBlock block) {}

        @Override
        public void release(IndexBlock block) {
            assertThat(retained.remove(block.position())).isTrue();
        }
    }

    private static ScheduledMessage message(int number) {
        return ScheduledMessage
                .of(new IndexEntry(number, 8L + 8L * number, 1, 1, 1, QueueEntry.NEVER, 0, 1 + number * 37 % 100));
    }

    private void run(Runnable task) {
        store.loop().execute(task);
        loops.runAll();
    }

    @BeforeEach
    void fill() {
        for (int i = 0; i < COUNT; i++) {
            ScheduledMessage message = message(i);
            run(() -> {
                index.add(message);
                index.trim();
            });
        }
        blocks = store.retained.size();
        store.writes = 0;
    }

    /** Starts a move of all stored messages, and returns the positions that it has yet to report. */
    private Set<Long> moveAll() {
        Set<Long> unmoved = new HashSet<>();
        store.retained.forEach(block -> store.written.get(block).entries().forEach(e -> unmoved.add(e.position())));
        index.beginMove(0, COPIES - 1, position -> unmoved.contains(position) ? position + COPIES : -1,
                (from, _, _) -> unmoved.remove(from));
        store.loop().execute(() -> index.completeMove(() -> completed.add((long) unmoved.size())));
        return unmoved;
    }

    private void rewrite(List<Long> positions) {
        run(() -> positions.forEach(each -> index.rewrite(each, () -> completed.add(each))));
    }

    private void assertThatEachBlockWasRewrittenOnce() {
        assertThat(store.reads).as("one read to search a block, and one to load it").isLessThan(blocks * 21 / 10);
        assertThat(store.writes).isLessThan(blocks * 11 / 10);
        assertThat(index.references()).hasSizeLessThanOrEqualTo(index.maxBlocks());
        assertThat(index.size()).isEqualTo(COUNT);
    }

    @Test
    void shouldRewriteEachBlockOnceForAMove() {
        moveAll();
        loops.runAll();

        assertThat(completed).containsExactly(0L);
        assertThatEachBlockWasRewrittenOnce();
    }

    @Test
    void shouldShareOneSearchAmongRewrites() {
        List<Long> positions = List.copyOf(store.retained);

        rewrite(positions);

        assertThat(completed).containsExactlyInAnyOrderElementsOf(positions);
        assertThat(store.retained).doesNotContainAnyElementsOf(positions);
        assertThatEachBlockWasRewrittenOnce();
    }

    @Test
    void shouldMoveEveryMessageWhileAReaderOpensDirectories() {
        Set<Long> unmoved = moveAll();
        for (int i = 0; i < 3; i++) {
            ScheduledMessage key = message(COUNT / 2 + i);
            store.loop().execute(() -> index.loadFrom(key, succeeded -> assertThat(succeeded).isTrue()));
        }
        loops.runAll();

        assertThat(unmoved).isEmpty();
        assertThat(completed).containsExactly(0L);
        assertThat(index.size()).isEqualTo(COUNT);
    }

    @Test
    void shouldCompleteTheOtherRewritesBesideAnUnreadableBlock() {
        List<Long> leaves = store.retained.stream().filter(each -> store.written.get(each).blocks().isEmpty()).toList();
        store.unreadable = leaves.get(10);

        rewrite(leaves);
        assertThat(completed).hasSize(leaves.size() - 1).doesNotContain(store.unreadable);

        store.unreadable = 0;
        loops.advance(IndexBlockStore.RETRY_NANOS);
        loops.runAll();
        assertThat(completed).containsExactlyInAnyOrderElementsOf(leaves);
    }
}
