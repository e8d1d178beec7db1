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

    private record Read(PublishRequest request, Runnable done) {}

    private final LoopStorage storage;
    private final ArrayDeque<Read> reads = new ArrayDeque<>();
    private boolean busy;

    public SpoolReader(LoopStorage storage) {
        this.storage = storage;
    }

    void read(PublishRequest request, Runnable done) {
        reads.add(new Read(request, done));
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
        try {
            read.request.restore();
            read.done.run();
        } catch (MalformedRecordException e) {
            reject(read.request, new BrokerError.Unavailable(String.valueOf(e.getMessage())));
        }
        batch.setLoaded(null);
        continueLater();
    }

    @Override
    public void onFailure(BrokerError error) {
        reject(reads.remove().request, error);
        continueLater();
    }

    private static void reject(PublishRequest request, BrokerError error) {
        LogEvent.BLOCKED_PUBLISH_UNREADABLE.log(
                LOG, "Rejected a blocked publish of {} that cannot be read from the journal: {}", request, error);
        request.onUnreadable(error);
    }
}
