package io.sluicemq.protocol.amqp010;

import io.sluicemq.protocol.amqp010.codec.EncodedStruct;
import io.sluicemq.protocol.amqp010.message.TransferHeader;

/** A unit of work in a session's command queue. */
sealed interface SessionInput {

    /** Any command other than message.transfer. */
    record Command(long id, EncodedStruct fields) implements SessionInput {}

    /** A message.transfer up to its body. */
    record Transfer(long id, EncodedStruct fields, TransferHeader header, String exchange, String key, boolean hasBody)
            implements SessionInput {}

    record BodyPart(byte[] bytes, boolean last) implements SessionInput {}
}
