/**
 * Replicates the addresses, exchanges, shared queues and bindings of a virtual host to all shards. Start at
 * {@code ReplicatedTopology}.
 */
@NullMarked
package io.sluicemq.broker.shard;

import org.jspecify.annotations.NullMarked;
