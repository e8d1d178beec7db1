/**
 * Bounds the memory of a long queue. {@code QueuePager} pages ready messages out to the journal and back in ahead of
 * the consumers.
 */
@NullMarked
package io.sluicemq.broker.queue.paging;

import org.jspecify.annotations.NullMarked;
