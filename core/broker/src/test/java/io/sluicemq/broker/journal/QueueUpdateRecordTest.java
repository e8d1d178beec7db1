package io.sluicemq.broker.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class QueueUpdateRecordTest {

    private final QueueUpdateRecord updates = new QueueUpdateRecord();

    private static ByteBuffer encoded(QueueUpdateRecord updates) {
        ByteBuffer payload = ByteBuffer.allocate(updates.length());
        updates.writeTo(payload);
        assertThat(payload.hasRemaining()).isFalse();
        return payload.flip();
    }

    private static void addAll(QueueUpdateRecord updates) {
        updates.delivered(5, 4_096);
        updates.removed(5, 1_024);
        updates.removed(5, 1_168);
        updates.removed(5, 1_312);
        updates.failed(4, 1_312, 300);
    }

    @Test
    void shouldEncodeTheExpectedBytes() {
        addAll(updates);
        assertThat(HexFormat.of().formatHex(encoded(updates).array()))
                .isEqualTo("05" // operations
                        + "04" + "0a" // queue 5
                        + "06" + "8008" // one delivered at 512 * 8
                        + "05" + "ff05" // one removed, 384 * 8 before
                        + "09" + "24" // two more, 18 * 8 apart
                        + "04" + "01" // queue 4
                        + "07" + "00" + "ac02"); // one failed at the same position, 300 times
    }

    @Test
    void shouldEncodeTheExpectedCommitBytes() throws MalformedRecordException {
        List<CommitRecord.Publish> publishes = List.of(
                new CommitRecord.Publish(80, 33, 9, 4, 1_700_000_000_000L, -1, 0, new long[] {1, 2}, null),
                new CommitRecord.Publish(1L << 40, 900, 255, 800, 1_700_000_000_001L, 5, 0, new long[0], null));
        updates.removed(1, 8);
        ByteBuffer payload = ByteBuffer.allocate(CommitRecord.length(CommitRecord.Publishes.of(publishes), updates));
        CommitRecord.encode(payload, CommitRecord.Publishes.of(publishes), updates);
        assertThat(payload.hasRemaining()).isFalse();
        assertThat(HexFormat.of().formatHex(payload.array()))
                .isEqualTo("02000000"
                        + "5000000000000000" + "21000000" + "09" + "00" + "0200" + "04000000" + "0068e5cf8b010000"
                        + "ffffffffffffffff" + "0100000000000000" + "0200000000000000"
                        + "0000000000010000" + "84030000" + "ff" + "00" + "0000" + "20030000" + "0168e5cf8b010000"
                        + "0500000000000000"
                        + "01" + "04" + "02" + "05" + "02");
        Operations operations = new Operations();
        CommitRecord.read(payload.flip(), operations);
        assertThat(operations.decoded).containsExactly(
                "published 80 33 9 4 1700000000000 -1 [1, 2]",
                "published 1099511627776 900 255 800 1700000000001 5 []",
                "removed 1 8");
    }

    @Test
    void shouldEncodeTheDeliveryTimeInACommit() throws MalformedRecordException {
        List<CommitRecord.Publish> publishes = List.of(
                new CommitRecord.Publish(80, 33, 9, 4, 1_700_000_000_000L, -1, 1_700_000_000_001L, new long[] {1},
                        null));
        ByteBuffer payload = ByteBuffer.allocate(CommitRecord.length(CommitRecord.Publishes.of(publishes), updates));
        CommitRecord.encode(payload, CommitRecord.Publishes.of(publishes), updates);
        assertThat(payload.hasRemaining()).isFalse();
        assertThat(HexFormat.of().formatHex(payload.array()))
                .isEqualTo("01000000"
                        + "5000000000000000" + "21000000" + "09" + "01" + "0100" + "04000000" + "0068e5cf8b010000"
                        + "ffffffffffffffff" + "0100000000000000" + "0168e5cf8b010000"
                        + "00");
        Operations operations = new Operations();
        CommitRecord.read(payload.flip(), operations);
        assertThat(operations.decoded).containsExactly(
                "published 80 33 9 4 1700000000000 -1 not before 1700000000001 [1]");
    }

    @Test
    void shouldDecodeOperationsInOrder() throws MalformedRecordException {
        addAll(updates);
        Operations operations = new Operations();
        QueueUpdateRecord.read(encoded(updates), operations);
        assertThat(operations.decoded).containsExactly(
                "delivered 5 4096", "removed 5 1024", "removed 5 1168", "removed 5 1312", "failed 4 1312 300");
    }

    @Test
    @Tag("full")
    void shouldRunLengthEncodeEqualSizedMessages() throws MalformedRecordException {
        for (int i = 0; i < 2_000_000; i++) {
            updates.removed(3, 4_096 + 1_088L * i);
        }
        assertThat(updates.length()).isLessThan(20);
        Operations operations = new Operations();
        QueueUpdateRecord.read(encoded(updates), operations);
        assertThat(operations.decoded).hasSize(2_000_000).endsWith("removed 3 " + (4_096 + 1_088L * 1_999_999));
    }

    @Test
    void shouldBeReusableAfterClear() {
        for (int i = 0; i < 50_000; i++) {
            updates.removed(i, 8L * i * i);
        }
        updates.clear();
        assertThat(updates.isEmpty()).isTrue();
        assertThat(encoded(updates).array()).containsExactly(0);
        addAll(updates);
        QueueUpdateRecord fresh = new QueueUpdateRecord();
        addAll(fresh);
        assertThat(encoded(updates)).isEqualTo(encoded(fresh));
    }

    @Test
    void shouldAcceptOperationsAfterLengthIsCalled() throws MalformedRecordException {
        updates.removed(1, 8);
        assertThat(updates.length()).isEqualTo(5);
        updates.removed(1, 16);
        Operations operations = new Operations();
        QueueUpdateRecord.read(encoded(updates), operations);
        assertThat(operations.decoded).containsExactly("removed 1 8", "removed 1 16");
    }

    @Test
    void shouldRejectInvalidOperations() {
        assertThatThrownBy(() -> updates.removed(1, 4)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> updates.removed(1, -8)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> updates.failed(1, 8, -1)).isInstanceOf(IllegalArgumentException.class);
        assertThat(updates.isEmpty()).isTrue();
    }

    @Test
    void shouldRejectAMissingQueueIdAndTrailingBytes() {
        assertThatThrownBy(() -> QueueUpdateRecord.read(ByteBuffer.wrap(new byte[] {1, 5, 2}), new Operations()))
                .isInstanceOf(MalformedRecordException.class)
                .hasMessage("queue update has no queue ID");
        assertThatThrownBy(() -> QueueUpdateRecord.read(ByteBuffer.wrap(new byte[] {0, 5}), new Operations()))
                .isInstanceOf(MalformedRecordException.class)
                .hasMessage("1 trailing bytes in queue update record");
    }

    /** Collects decoded operations as text. */
    static final class Operations implements CommitRecord.Visitor {

        final List<String> decoded = new ArrayList<>();

        @Override
        public void removed(long queueId, long position) {
            decoded.add("removed " + queueId + " " + position);
        }

        @Override
        public void delivered(long queueId, long position) {
            decoded.add("delivered " + queueId + " " + position);
        }

        @Override
        public void failed(long queueId, long position, int count) {
            decoded.add("failed " + queueId + " " + position + " " + count);
        }

        @Override
        public void published(CommitRecord.Publish publish) {
            decoded.add(
                    "published " + publish.position() + " " + publish.payloadBytes() + " " + publish.priority() + " "
                            + publish.bodyBytes() + " " + publish.publishedMillis() + " " + publish.ttlMillis()
                            + (publish.notBeforeMillis() == 0 ? " " : " not before " + publish.notBeforeMillis() + " ")
                            + Arrays.toString(publish.queueIds()));
        }
    }
}
