/**
 * Streams: queues that keep their messages, number them with durable offsets, and let each consumer read from its own
 * offset or time. {@link io.sluicemq.broker.feature.stream.StreamStorage} is the only way in.
 */
@NullMarked
package io.sluicemq.broker.feature.stream;

import org.jspecify.annotations.NullMarked;
