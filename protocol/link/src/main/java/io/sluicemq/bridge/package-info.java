/**
 * Bridges and federations. {@link io.sluicemq.bridge.LinkEngine} is the entry point, and
 * docs/internals/links.md describes the design. Like the protocols, the module has no sockets or threads.
 */
@NullMarked
package io.sluicemq.bridge;

import org.jspecify.annotations.NullMarked;
