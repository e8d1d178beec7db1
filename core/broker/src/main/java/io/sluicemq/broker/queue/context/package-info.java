/**
 * What a queue receives from the broker: its definition, and the interfaces to the journal, dead-lettering, message
 * memory and counters.
 */
@NullMarked
package io.sluicemq.broker.queue.context;

import org.jspecify.annotations.NullMarked;
