package io.sluicemq.broker.flow.publish;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.journal.MalformedRecordException;
import java.util.ArrayDeque;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads one loop's spooled publishes back once they have capacity. It reads one batch at a time, and only while the
 * journal and the other loops keep up, so raising a limit cannot fill memory. The batch stays in memory for one task, in
 * which the successors of the publish take their content from it too. Owned by the loop.
 */
@LoopOwned
public final class SpoolReader implements Callback<Message> {

    private static final Logger LOG = LoggerFactory.getLogger(SpoolReader.class);

    private record Read(PublishRequest request, Runnable onLoaded, Runnable onRejected) {}

    private final LoopStorage storage;
    private final ArrayDeque<Read> reads = new ArrayDeque<>();
    private boolean busy;

    public SpoolReader(LoopStorage storage) {
        this.storage = storage;
    }

    /** Runs {@code done} once the publish has its content, or rejects it. */
    void read(PublishRequest request, Runnable done) {
        load(request, () -> {
            try {
                request.restore();
                done.run();
            } catch (MalformedRecordException e) {
                reject(request, new BrokerError.Unavailable(String.valueOf(e.getMessage())));
            }
        }, () -> {});
    }

    /** Runs {@code onLoaded} while the batch of the publish is in memory. The publish may end meanwhile. */
    void load(PublishRequest request, Runnable onLoaded, Runnable onRejected) {
        request.batch().retain();
        reads.add(new Read(request, onLoaded, onRejected));
        if (!busy) {
            busy = true;
            continueLater();
        }
    }

    private void continueLater() {
        storage.loop().execute(this::next);
    }

    private void next() {
        if (reads.isEmpty()) {
            busy = false;
        } else if (storage.journalBackpressure().isBehind()) {
            storage.journalBackpressure().awaitCapacity(this::continueLater, List.of(), this, false);
        } else if (!storage.crossLoop().congested(this::continueLater)) {
            reads.element().request.batch().load(storage.bodies(), this);
        }
    }

    @Override
    public void onSuccess(Message records) {
        Read read = reads.remove();
        SpooledBatch batch = read.request.batch();
        batch.setLoaded(records);
        read.onLoaded.run();
        batch.setLoaded(null);
        batch.release();
        continueLater();
    }

    @Override
    public void onFailure(BrokerError error) {
        Read read = reads.remove();
        reject(read.request, error);
        read.request.batch().release();
        read.onRejected.run();
        continueLater();
    }

    static void reject(PublishRequest request, BrokerError error) {
        LogEvent.BLOCKED_PUBLISH_UNREADABLE.log(
                LOG, "Rejected a blocked publish of {} that cannot be read from the journal: {}", request, error);
        request.onUnreadable(error);
    }
}
