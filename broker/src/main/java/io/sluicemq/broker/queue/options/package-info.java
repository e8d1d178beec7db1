/** Parses and validates the arguments of a queue declaration. */
@NullMarked
package io.sluicemq.broker.queue.options;

import org.jspecify.annotations.NullMarked;
