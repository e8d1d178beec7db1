package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ProducerOperations;

/** The local transaction or XA branch to which a {@link ParkingProducer} adds a message. */
public interface TransactionalPublisher {

    /** Returns the same values as {@link ProducerOperations#publish}. */
    int publish(Message message);
}
