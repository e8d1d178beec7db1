/** Gives the messages of a stream their offsets, makes those durable, and reads messages by offset or by time. */
@NullMarked
package io.sluicemq.broker.feature.stream;

import org.jspecify.annotations.NullMarked;
