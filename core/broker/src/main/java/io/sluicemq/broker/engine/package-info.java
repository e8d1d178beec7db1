/**
 * Assembles the broker: {@code BrokerEngine} creates the per-loop services and virtual hosts, restores them from the
 * journal and applies configuration changes. No other broker package depends on this one.
 */
@NullMarked
package io.sluicemq.broker.engine;

import org.jspecify.annotations.NullMarked;
