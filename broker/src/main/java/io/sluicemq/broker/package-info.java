/**
 * The protocol-independent broker core. Producers are blocked in {@code admission}, confirms are released in
 * {@code confirm}, and slow consumers are detected under {@code queue}. See docs/internals/threading.md for the
 * layering.
 */
@NullMarked
package io.sluicemq.broker;

import org.jspecify.annotations.NullMarked;
