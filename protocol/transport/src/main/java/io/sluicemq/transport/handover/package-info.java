/** Hands a client's connection to the shard of its virtual host, and relays its bytes. */
@NullMarked
package io.sluicemq.transport.handover;

import org.jspecify.annotations.NullMarked;
