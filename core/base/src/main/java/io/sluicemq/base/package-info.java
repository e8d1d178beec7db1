/**
 * Foundations for all other modules: the {@link Loop event loop} abstraction, counters and snapshots shared between
 * loops, and logging. Has no knowledge of protocols, queues or sockets.
 */
@NullMarked
package io.sluicemq.base;

import org.jspecify.annotations.NullMarked;
