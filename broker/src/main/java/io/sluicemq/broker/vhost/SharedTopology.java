package io.sluicemq.broker.vhost;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The topology that a virtual host shares with the other shards. A change fails with {@link BrokerError.Unavailable} if
 * a shard that it needs does not answer. Call on the host's home loop, and pass only shared queues.
 */
public interface SharedTopology extends TopologyChanges {

    /** Deletes all partitions if the conditions hold for all. The result is the number of their ready messages. */
    void deleteQueue(QueueProxy queue, boolean ifUnused, boolean ifEmpty, CrossLoopCallback<Long> response);

    /**
     * Deletes all partitions unless one has a consumer. Waits for shards that are down.
     *
     * @param expired whether the expiry timer of every partition must also have elapsed
     */
    void deleteWhenUnused(QueueProxy queue, boolean expired);

    /** Records that an auto-delete queue has had a consumer. */
    void onFirstConsumer(QueueProxy queue);

    void purgeQueue(QueueProxy queue, CrossLoopCallback<Long> response);

    void pauseQueue(QueueProxy queue, boolean paused, CrossLoopCallback<@Nullable Void> response);

    /** Finds out whether a client ID is in use on another connected shard. */
    void isHeldElsewhere(String clientId, Consumer<Boolean> result);

    /** Runs {@code task} when the connected shards have applied what this shard has published as their owner. */
    void whenReplicated(Runnable task);

    /**
     * Runs {@code task} on {@code here}, which may be any loop, when the host may serve clients after its start.
     *
     * @param refused runs instead if the wait has timed out, and this shard has no usable definitions
     */
    void whenCaughtUp(Loop here, Runnable task, Consumer<BrokerError> refused);
}
