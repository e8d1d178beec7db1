/**
 * Virtual hosts. {@code TopologyWriter} declares and deletes exchanges, queues and bindings on the host's home loop and
 * publishes an immutable routing table that every loop reads.
 */
@NullMarked
package io.sluicemq.broker.host;

import org.jspecify.annotations.NullMarked;
