package io.sluicemq.broker.queue.index;

import static io.sluicemq.broker.queue.index.PagedIndex.IndexSnapshot.MAX_EXAMINED_PER_BLOCK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.journal.MalformedRecordException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.NoSuchElementException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class PagedIndexTest {

    private static final long NEVER = Long.MAX_VALUE;

    private final PagedIndex backlog = new PagedIndex();

    private void append(int from, int to) {
        for (int i = from; i < to; i++) {
            backlog.append(1_000 + 128L * i, 128, 20, 100, NEVER, null);
        }
    }

    @Test
    void shouldUseSixteenBytesPerEntry() {
        append(0, 1_000_000);
        assertThat(backlog.indexBytes()).isBetween(16_000_000L, 16_400_000L);
        while (!backlog.isEmpty()) {
            backlog.removeFirst();
        }
        assertThat(backlog.indexBytes()).isZero();
    }

    @Test
    void shouldUseLittleMemoryWhenShort() {
        append(0, 1);
        assertThat(backlog.indexBytes()).isLessThan(500);
    }

    @Test
    void shouldNotKeepAChunkForEachSurvivorOfAnExpiry() {
        for (int i = 0; i < 102_400; i++) {
            backlog.append(8L * i, 8, 0, 0, i % 1_024 == 7 ? NEVER : 5, null);
        }
        int[] removed = new int[1];
        backlog.removeExpired(
                5, 0, Integer.MAX_VALUE,
                (sequence, position, portion, header, bodyBytes, expiresAt, message) -> removed[0]++);
        assertThat(removed[0]).isEqualTo(102_300);
        assertThat(backlog.size()).isEqualTo(100);
        assertThat(backlog.minExpiresAt()).isEqualTo(NEVER);
        assertThat(backlog.indexBytes()).isLessThan(50_000);
    }

    @Test
    @Tag("full")
    void shouldEncodeMessagesOfOneSizeInSmallBlocksOfLimitedLength() throws MalformedRecordException {
        append(0, 3_000_000);
        PagedIndex.IndexSnapshot snapshot = backlog.snapshot();
        ByteBuffer block = ByteBuffer.allocate(100);
        long[] sum = new long[1];
        for (boolean remain = true; remain;) {
            remain = snapshot.encodeNext(block.clear());
            assertThat(block.flip().remaining()).isLessThan(40);
            long before = sum[0];
            IndexBlockCodec.decode(block, (position, portion, header, bodyBytes, expiresAt, message) -> {
                assertThat(position == 1_000 + 128 * sum[0] && portion == 128 && bodyBytes == 100).isTrue();
                sum[0]++;
            });
            assertThat(sum[0] - before).isEqualTo(Math.min(MAX_EXAMINED_PER_BLOCK, 3_000_000 - before));
        }
        assertThat(sum[0]).isEqualTo(3_000_000);
    }

    @Test
    void shouldCountSkippedEntriesTowardsTheLengthOfABlock() throws MalformedRecordException {
        for (int i = 0; i < MAX_EXAMINED_PER_BLOCK; i++) {
            backlog.append(-1, 0, 0, 1, NEVER, SampleQueueMessages.message("kept", 1));
        }
        backlog.append(80, 1, 0, 1, NEVER, null);
        PagedIndex.IndexSnapshot snapshot = backlog.snapshot();
        ByteBuffer blocks = ByteBuffer.allocate(100);
        assertThat(snapshot.encodeNext(blocks)).isTrue();
        assertThat(snapshot.encodeNext(blocks)).isFalse();
        List<Long> positions = new ArrayList<>();
        for (blocks.flip(); blocks.hasRemaining();) {
            IndexBlockCodec.decode(blocks,
                    (position, portion, header, bodyBytes, expiresAt, message) -> positions.add(position));
        }
        assertThat(positions).containsExactly(80L);
    }

    @Test
    void shouldEncodeOnlyDurableEntries() throws MalformedRecordException {
        backlog.append(80, 1, 0, 1, NEVER, null);
        backlog.append(-1, 0, 0, 1, NEVER, SampleQueueMessages.message("kept", 1));
        backlog.append(96, 1, 0, 1, NEVER, null);
        backlog.append(88, 1, 0, 1, NEVER, null);
        ByteBuffer block = ByteBuffer.allocate(100);
        assertThat(backlog.snapshot().encodeNext(block)).isFalse();
        List<Long> positions = new ArrayList<>();
        IndexBlockCodec.decode(block.flip(),
                (position, portion, header, bodyBytes, expiresAt, message) -> positions.add(position));
        assertThat(positions).containsExactly(80L, 96L, 88L);
    }

    @Test
    void shouldEncodeTheBytesOfItsFormat() {
        backlog.append(1_000, 140, 5, 100, NEVER, null);
        backlog.append(1_144, 140, 5, 100, NEVER, null);
        backlog.append(1_288, 140, 5, 100, NEVER, null);
        backlog.append(1_280, 140, 5, 100, 1_700_000_000_000L, null);
        backlog.append(1_424, 300, 200, 256, 1_700_000_000_001L, null);
        ByteBuffer block = ByteBuffer.allocate(100);
        assertThat(backlog.snapshot().encodeNext(block)).isFalse();
        assertThat(HexFormat.of().formatHex(block.array(), 0, block.position()))
                .isEqualTo("05000000" // entries
                        + "04" + "fa01" + "8c01" + "05" + "64" // one at 125 * 8, its sizes
                        + "0a" + "24" // two more with those, at a distance of 18 * 8
                        + "07" + "01" + "80a0abfef962" // one that expires, 8 before
                        + "05" + "24" + "ac02" + "c801" + "8002" + "02"); // one with other sizes, a millisecond later
    }

    @Test
    void shouldKeepHeaderSizesApartOnlyWhereTheyDiffer() {
        append(0, 10_240);
        long alike = backlog.indexBytes();
        backlog.append(8L << 20, 128, 21, 100, NEVER, null);
        backlog.append(9L << 20, 128, 20, 100, NEVER, null);
        assertThat(backlog.indexBytes() - alike).isLessThan(2 * (4 * 1_024 + 16 * 1_024 + 200));
        assertThat(backlog.sizeBytes()).isEqualTo(10_242 * (120L + Message.OVERHEAD_BYTES) + 1);
        while (backlog.size() > 2) {
            backlog.removeFirst();
        }
        assertThat(backlog.firstHeaderBytes()).isEqualTo(21);
        backlog.removeFirst();
        assertThat(backlog.firstHeaderBytes()).isEqualTo(20);
        backlog.removeFirst();
        assertThat(backlog.sizeBytes()).isZero();
    }

    @Test
    void shouldRejectAGroupLargerThanItsBlock() {
        byte[] bytes = HexFormat.of().parseHex("02000000" + "0c" + "02" + "01" + "01" + "01");
        assertThatThrownBy(() -> IndexBlockCodec.decode(
                ByteBuffer.wrap(bytes), (position, portion, header, bodyBytes, expiresAt, message) -> {}))
                .isInstanceOf(MalformedRecordException.class)
                .hasMessage("invalid index block group: 3 entries, 2 remaining");
    }

    @Test
    void shouldRejectInvalidEntries() {
        assertThatThrownBy(() -> backlog.append(12, 1, 0, 1, NEVER, null)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> backlog.append(-1, 1, 0, 1, NEVER, null)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> backlog.append(16, -1, 0, 1, NEVER, null))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(backlog::firstPosition).isInstanceOf(NoSuchElementException.class);
        assertThatThrownBy(() -> backlog.snapshot().encodeNext(ByteBuffer.allocate(10)))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
