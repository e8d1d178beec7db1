/**
 * Delivers messages and applies their acknowledgements. {@code Dispatcher} matches ready messages with consumers,
 * {@code SelectorScanner} searches for those that filter, and {@code AckHandler} removes, requeues or dead-letters
 * settled messages.
 */
@NullMarked
package io.sluicemq.broker.queue.dispatch;

import org.jspecify.annotations.NullMarked;
