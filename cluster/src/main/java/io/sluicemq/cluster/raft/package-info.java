/** Embeds Apache Ratis: its settings, its state machine and the transport of its messages. */
@NullMarked
package io.sluicemq.cluster.raft;

import org.jspecify.annotations.NullMarked;
