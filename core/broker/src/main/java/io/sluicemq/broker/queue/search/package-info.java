/** Indexes a queue's ready messages by the properties that selectors compare for equality. */
@NullMarked
package io.sluicemq.broker.queue.search;

import org.jspecify.annotations.NullMarked;
