package io.sluicemq.broker.flow.publish;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.resource.memory.MemoryBudget;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive blocked publishes that leave memory together. Their records form one chunked body, which compaction can
 * move, so a long wait pins no journal segment. Owned by the session's loop.
 */
@LoopOwned
final class SpooledBatch implements Callback<Message> {

    private static final byte[] EMPTY = {};
    /** The heap size of a batch without its records. */
    static final int OVERHEAD_BYTES = 512;

    private final PublishSpool spool;
    private final int[] offsets;
    /** Its body holds the records, on the heap until the journal has accepted them. */
    private Message carrier;
    /** The records, during the task in which {@link SpoolReader} has them in memory. */
    private @Nullable Message loaded;
    private @Nullable BodyWriter writer;
    /** The memory that its publishes have given up, which stays charged until {@link #write}. */
    private long freedBytes;

    private long freedLargeBytes;
    private boolean writing;
    /** Its publishes that have not ended, and one for {@link #write}. */
    private int unreleased;

    SpooledBatch(PublishSpool spool, List<PublishRequest> requests) {
        List<Message> messages = requests.stream().map(PublishRequest::message).toList();
        this.spool = spool;
        this.unreleased = messages.size() + 1;
        this.offsets = new int[messages.size() + 1];
        List<byte[]> names = messages.stream().map(MessageRecord::names).toList();
        for (int i = 0; i < messages.size(); i++) {
            offsets[i + 1] = offsets[i] + MessageRecord.length(messages.get(i), names.get(i), 0);
        }
        ByteBuffer records = ByteBuffer.allocate(offsets[messages.size()]);
        for (int i = 0; i < messages.size(); i++) {
            MessageRecord.encode(records, messages.get(i), names.get(i));
        }
        this.carrier = new Message(
                messages.getFirst().format(), "", "", List.of(), EMPTY, records.array(), false, 0, Message.NO_TTL,
                null);
        for (int i = 0; i < requests.size(); i++) {
            PublishRequest request = requests.get(i);
            long before = request.memoryBytes();
            request.moveTo(this, i, i == 0 ? null : requests.get(i - 1));
            freedBytes += before - request.memoryBytes();
            freedLargeBytes += MemoryBudget.largePart(before) - MemoryBudget.largePart(request.memoryBytes());
        }
    }

    void write(BodyStore store) {
        spool.charge(memoryBytes() - freedBytes, -freedLargeBytes);
        writing = true;
        spool.onWriteChanged(1);
        writer = store.spill(carrier, this);
        release();
    }

    private int memoryBytes() {
        return OVERHEAD_BYTES + carrier.bodyPrefix().length;
    }

    @Override
    public void onSuccess(Message stored) {
        int writtenBytes = carrier.bodyBytes();
        carrier = stored.withBody(requireNonNull(stored.chunks()), EMPTY);
        endWrite();
        spool.charge(-writtenBytes, 0);
    }

    @Override
    public void onFailure(BrokerError error) {
        endWrite(); // the records stay on the heap, where they count as the connection's input
    }

    private void endWrite() {
        writing = false;
        spool.onWriteChanged(-1);
    }

    /** Reads the records of all messages, for {@link #decode}. */
    void load(BodyStore store, Callback<Message> callback) {
        store.load(carrier, Integer.MAX_VALUE, callback);
    }

    void setLoaded(@Nullable Message records) {
        loaded = records;
    }

    boolean isLoaded() {
        return loaded != null;
    }

    Message decode(int index) throws MalformedRecordException {
        ByteBuffer record =
                ByteBuffer.wrap(requireNonNull(loaded).body(), offsets[index], offsets[index + 1] - offsets[index]);
        return MessageRecord.decode(record, spool.config()::format, _ -> null)
                .duplicateId(MessageRecord.duplicateId(record));
    }

    /** Keeps the records until a further {@link #release}. */
    void retain() {
        unreleased++;
    }

    /** Ends one message's use of the batch. */
    void release() {
        if (--unreleased == 0) {
            spool.charge(-memoryBytes(), 0);
            carrier.releaseBody();
            if (writing) {
                requireNonNull(writer).abort();
                endWrite();
            }
        }
    }
}
