/**
 * Bounds the memory of a long queue. {@code QueuePager} pages ready messages out to the journal and back in ahead of
 * the consumers. A broker without a journal has no pager.
 */
package io.sluicemq.broker.queue.paging;
