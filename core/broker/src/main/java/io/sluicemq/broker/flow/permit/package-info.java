/** Computes what each connection may send: the bytes that it may read, the producers that must stop, and the wait. */
@NullMarked
package io.sluicemq.broker.flow.permit;

import org.jspecify.annotations.NullMarked;
