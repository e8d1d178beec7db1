package io.sluicemq.protocol.openwire;

import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.CommandQueue;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.TransactionKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The sends that wait for a resource alarm to clear, and the commands of the transactions that they belong to. */
@LoopOwned
final class PublishBacklog implements CommandQueue.Handler<PublishBacklog.Entry> {
    record Entry(List<PublishDestination> targets, boolean transactional, int sizeBytes, Runnable action) {}

    private final OpenWireConnection connection;
    private final CommandQueue<Entry> queue;

    /** The number of waiting entries of each transaction. */
    private final Map<TransactionKey, Integer> waiting = new HashMap<>();

    private long storedBytes;

    PublishBacklog(OpenWireConnection connection) {
        this.connection = connection;
        this.queue = new CommandQueue<>(connection, this);
    }

    /** Limits the waiting bodies in the journal like those in memory, so that an alarm cannot make them fill the disk. */
    void addStoredBytes(long deltaBytes) {
        storedBytes += deltaBytes;
        if (deltaBytes > 0) {
            connection.inbound().onHeaderParked(storedBytes);
        }
    }

    boolean isEmpty() {
        return !queue.mustWait();
    }

    boolean mustWait(List<PublishDestination> targets, boolean transactional) {
        return queue.mustWait() || hasAlarm(targets, transactional);
    }

    void park(@Nullable TransactionKey key, List<PublishDestination> targets, int sizeBytes, Runnable action) {
        if (key != null) {
            waiting.merge(key, 1, Integer::sum);
        }
        queue.enqueue(new Entry(targets, key != null, sizeBytes, () -> {
            if (key != null && waiting.merge(key, -1, Integer::sum) == 0) {
                waiting.remove(key);
            }
            action.run();
        }));
    }

    /** Runs a transaction's command after its waiting sends, and immediately if it has none. */
    void afterSends(@Nullable TransactionKey key, Runnable action) {
        if (key != null && waiting.containsKey(key)) {
            park(key, List.of(), 0, action);
        } else {
            action.run();
        }
    }

    private boolean hasAlarm(List<PublishDestination> targets, boolean transactional) {
        for (int i = 0; i < targets.size(); i++) {
            PublishDestination target = targets.get(i);
            if (connection.inbound().isBlockedByAlarm(target.exchange(), OpenWireProducer.keyOf(target),
                    transactional)) {
                return true;
            }
        }
        return false;
    }

    void resume() {
        queue.drain();
    }

    void release() {
        queue.release(() -> {});
    }

    @Override
    public boolean isOpen() {
        return connection.dispatcher().isOpen();
    }

    @Override
    public int sizeBytes(Entry entry) {
        return entry.sizeBytes() + OpenWireDispatcher.COMMAND_OVERHEAD_BYTES * (1 + entry.targets().size());
    }

    @Override
    public boolean isBlocked(Entry entry) {
        return hasAlarm(entry.targets(), entry.transactional());
    }

    @Override
    public void process(Entry entry) {
        entry.action().run();
    }

    @Override
    public void onReleased() {
        waiting.clear();
    }
}
