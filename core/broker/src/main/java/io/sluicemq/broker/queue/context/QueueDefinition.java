package io.sluicemq.broker.queue.context;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.settings.options.QueueOptions;
import org.jspecify.annotations.Nullable;

/**
 * The properties of a queue that are fixed when it is declared or recovered.
 *
 * @param options the declared options, without those of policies and address settings
 * @param id the id under which its messages are journaled or paged
 * @param durable whether the queue and its persistent messages survive a restart
 * @param owner the connection that has exclusive use of the queue or whose close deletes it; may be null
 * @param linkable whether a bridge, a federation or a shovel may transfer its messages
 * @param holder the queue below the user who declared it
 */
public record QueueDefinition(
        QueueSpec spec, QueueOptions options, long id, boolean durable, @Nullable ConnectionIdentity owner,
        boolean linkable, CapacityAccount account, Holder holder) {}
