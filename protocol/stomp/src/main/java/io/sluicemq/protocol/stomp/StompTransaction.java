package io.sluicemq.protocol.stomp;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.TransactionalPublisher;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A transaction. The broker buffers its messages and acknowledgements, and this class restores the deliveries. */
@LoopOwned
final class StompTransaction implements TransactionalPublisher {

    private static final int HEAP_BYTES = 2560;
    /** The broker limits the memory of a blocked commit's messages separately. */
    private static final int MAX_QUEUED_BYTES = 16 << 10;

    private final StompConnection connection;
    private final BrokerSession.Transaction work;
    private final List<StompConsumer.Unacknowledged> settled = new ArrayList<>(0);
    private final List<Delivery> deadLettered = new ArrayList<>(0);
    private int queuedBytes = 256;
    private boolean open = true;

    StompTransaction(StompConnection connection) {
        connection.reserve(HEAP_BYTES);
        this.connection = connection;
        this.work = connection.session().beginTransaction(reason -> connection.fail(null, reason));
    }

    /** Returns false after {@link #commit} or {@link #rollback}. */
    boolean isOpen() {
        return open;
    }

    @Override
    public PublishResult publish(Message message) {
        queuedBytes = (int) Math.min(MAX_QUEUED_BYTES, (long) queuedBytes + message.sizeBytes());
        return work.publish(message);
    }

    /** Returns what a blocked commit counts towards the connection's limit on queued commands. */
    int queuedBytes() {
        return queuedBytes;
    }

    void settle(List<StompConsumer.Unacknowledged> entries, Delivery.Outcome outcome) {
        settled.addAll(entries);
        List<Delivery> deliveries = entries.stream().map(entry -> entry.delivery).toList();
        if (outcome == Delivery.Outcome.DEAD_LETTERED) { // not valid in the broker's transactions
            deadLettered.addAll(deliveries);
            work.markActive();
        } else if (!deliveries.isEmpty()) { // a repeated acknowledgement must not use memory
            work.settle(deliveries, outcome);
        }
    }

    /** @param done receives the error, or null */
    void commit(StompProducer producer, Runnable onBlocked, Consumer<@Nullable BrokerError> done) {
        open = false;
        connection.beginCleanup();
        work.orderWith(producer);
        work.whenBlocked(onBlocked);
        work.commit(Callback.then(() -> {
            deadLettered.forEach(delivery -> delivery.settle(Delivery.Outcome.DEAD_LETTERED));
            settled.forEach(StompConsumer.Unacknowledged::forget);
            end();
            done.accept(null);
            connection.endCleanup();
        }, error -> {
            settled.forEach(StompConsumer.Unacknowledged::restore);
            end();
            done.accept(error);
            connection.endCleanup();
        }));
    }

    /** The messages that the transaction has acknowledged are unacknowledged again, and are not redelivered. */
    void rollback() {
        if (open) {
            end();
            work.rollback();
            settled.forEach(StompConsumer.Unacknowledged::restore);
        }
    }

    private void end() {
        open = false;
        connection.session().connectionMemory().adjust(-HEAP_BYTES);
    }
}
