/** Embeds Apache Ratis: its settings, its state machine and the adapters around its gRPC transport. */
@NullMarked
package io.sluicemq.cluster.raft;

import org.jspecify.annotations.NullMarked;
