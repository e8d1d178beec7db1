/**
 * The AMQP 0-9-1 wire codec. Has no channel state and uses no threads, clocks or logging.
 *
 * <p>{@link ProtocolHeader} classifies the first eight bytes. A {@link FrameDecoder} then validates individual frames
 * and passes them to a {@link FrameHandler}, which checks their sequence. Hot-path frames are passed as primitives and
 * cached strings, other methods as {@link ConnectionMethod} or {@link ChannelMethod} records. Invalid input is reported
 * as a {@link ProtocolFault}.
 *
 * <p>{@link FrameEncoder} writes frames directly to a buffer, using pre-encoded {@link ShortString}s for per-message
 * names. {@link BasicProperties} are validated once, decoded lazily and forwarded unchanged;
 * {@link BasicPropertiesEditor} creates modified copies. {@link FieldTable} uses RabbitMQ's type codes, which differ
 * from the specification's.
 *
 * <p>A link to another broker uses {@link ServerFrameDecoder} and {@link ClientFrameEncoder} for the other direction.
 */
@NullMarked
package io.sluicemq.protocol.amqp091.codec;

import org.jspecify.annotations.NullMarked;
