package io.sluicemq.broker.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.broker.engine.Features;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Recovery refuses the records of the first, unreleased version of shards. */
class UnsupportedRecordTest {

    private static void assertRefused(int type, byte[] payload) {
        assertThatThrownBy(
                () -> Features.newReplayer().record(4096, type,
                        ByteBuffer.wrap(payload).order(ByteOrder.LITTLE_ENDIAN)))
                .hasMessageContaining(MalformedRecordException.EXPORT_ADVICE);
    }

    private static byte[] queueWithoutOwnership(String name) {
        byte[] record = new TopologyRecord.QueueDeclared("/", 1, name, true, false, false, null, Map.of()).encode();
        record[1 + Long.BYTES] &= ~TopologyRecord.OWNERSHIP;
        return record;
    }

    @Test
    void shouldRefuseAQueueWithoutOwnership() {
        assertRefused(JournalRecordType.TOPOLOGY, queueWithoutOwnership("subscription:app:daily"));
    }

    @Test
    void shouldReadTheQueueOfARepairWithoutOwnership() throws MalformedRecordException {
        assertThat(TopologyRecord.decode(ByteBuffer.wrap(queueWithoutOwnership("lost+found.queue-1"))))
                .isInstanceOfSatisfying(TopologyRecord.QueueDeclared.class,
                        queue -> assertThat(queue.ownership()).isEqualTo(Ownership.ORDINARY));
    }

    @Test
    void shouldRefuseAQueueSectionOfVersion1() {
        assertThatThrownBy(() -> Features.newReplayer().checkpoint(4096, ByteBuffer.allocate(16).put(0, (byte) 2)))
                .hasMessageContaining(MalformedRecordException.EXPORT_ADVICE);
    }

    @Test
    void shouldRefuseAReplicatedTopology() {
        assertRefused(JournalRecordType.TOPOLOGY, new byte[] {10});
        assertRefused(JournalRecordType.TOPOLOGY, new byte[] {11});
    }

    @Test
    void shouldRefuseTheCopiesOfAHomeQueue() {
        Message message = new Message(
                StubMessageFormat.AMQP, "", "q", List.of(), new byte[1], new byte[1], true, 0, Message.NO_TTL, null);
        byte[] names = MessageRecord.names(message);
        ByteBuffer copy = ByteBuffer.allocate(MessageRecord.length(message, names, 1) + TransferSource.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
        MessageRecord.encode(copy, message, names, new long[] {1}, 1, 0, new TransferSource(-7, 1));

        assertRefused(JournalRecordType.MESSAGE, copy.array());
        assertRefused(JournalRecordType.LINK,
                new LinkRecord.Transfers(1, 1, "amq.copies.-7", "", List.of()).encode());
    }
}
