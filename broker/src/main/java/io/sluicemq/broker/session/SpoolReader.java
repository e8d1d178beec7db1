package io.sluicemq.broker.session;

import static java.util.Objects.requireNonNull;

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
 * Reads one loop's spooled publishes back once they are admitted, in the order of their admission. It reads one batch at
 * a time, and only while the journal and the other loops keep up, so raising a limit cannot fill memory. Owned by the loop.
 */
@LoopOwned
final class SpoolReader implements Callback<Message> {

    private static final Logger LOG = LoggerFactory.getLogger(SpoolReader.class);

    private final LoopStorage storage;
    private final ArrayDeque<PublishSpool.Request> admitted = new ArrayDeque<>();
    private boolean busy;

    SpoolReader(LoopStorage storage) {
        this.storage = storage;
    }

    void add(PublishSpool.Request request) {
        admitted.add(request);
        if (!busy) {
            busy = true;
            continueLater();
        }
    }

    private void continueLater() {
        storage.loop().execute(this::next);
    }

    private void next() {
        while (!admitted.isEmpty() && admitted.peek().residentMessage() instanceof Message message) {
            admitted.remove().store(message);
        }
        if (admitted.isEmpty()) {
            busy = false;
        } else if (storage.journalBackpressure().isBehind()) {
            storage.journalBackpressure().awaitCapacity(this::continueLater, List.of(), this, false);
        } else if (!storage.crossLoop().congested(this::continueLater)) {
            requireNonNull(admitted.element().batch()).load(storage.bodies(), this);
        }
    }

    @Override
    public void onSuccess(Message loaded) {
        SpooledBatch batch = admitted.element().batch();
        while (!admitted.isEmpty() && admitted.peek().batch() == batch) {
            PublishSpool.Request request = admitted.remove();
            try {
                request.store(request.decode(loaded));
            } catch (MalformedRecordException e) {
                reject(request, new BrokerError.Unavailable(String.valueOf(e.getMessage())));
            }
        }
        continueLater();
    }

    @Override
    public void onFailure(BrokerError error) {
        reject(admitted.remove(), error);
        continueLater();
    }

    private static void reject(PublishSpool.Request request, BrokerError error) {
        LogEvent.BLOCKED_PUBLISH_UNREADABLE.log(
                LOG, "Rejected a blocked publish of {} that cannot be read from the journal: {}", request, error);
        request.onUnreadable(error);
    }
}
