/** Simulates moves and drains on three shards, with the real catalog, coordinator, broker and journal. */
@NullMarked
package io.sluicemq.simulation.move;

import org.jspecify.annotations.NullMarked;
