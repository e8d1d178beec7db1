/** The source of the typed events from which the recent events and the event messages derive. */
@NullMarked
package io.sluicemq.broker.observe.event;

import org.jspecify.annotations.NullMarked;
