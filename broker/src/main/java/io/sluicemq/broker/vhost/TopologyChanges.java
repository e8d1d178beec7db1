package io.sluicemq.broker.vhost;

import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.vhost.TopologyWriter.InitialBinding;
import org.jspecify.annotations.Nullable;

/** The changes that clients make to a virtual host's topology. Call on the host's home loop. */
public interface TopologyChanges {

    void declareAddress(QueueOwner session, AddressSpec spec, CrossLoopCallback<@Nullable Void> response);

    void deleteAddress(String name, CrossLoopCallback<@Nullable Void> response);

    void declareExchange(QueueOwner session, ExchangeSpec spec, CrossLoopCallback<@Nullable Void> response);

    void deleteExchange(String name, boolean ifUnused, CrossLoopCallback<@Nullable Void> response);

    void bind(QueueOwner session, BindingSpec spec, CrossLoopCallback<@Nullable Void> response);

    void unbind(QueueOwner session, BindingSpec spec, CrossLoopCallback<@Nullable Void> response);

    /**
     * @param ownership applies only if the queue is new
     * @param bound a binding to create in the same change, or null
     */
    void declareQueue(
            QueueOwner session, QueueSpec spec, Ownership ownership, QueueOptions options,
            @Nullable InitialBinding bound, CrossLoopCallback<QueueStatus> response);
}
