package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.PublishResult;

/** The local transaction or XA branch to which a {@link ParkingProducer} adds a message. */
public interface TransactionalPublisher {

    PublishResult publish(Message message);

    /** Also names the producer, for a protocol in which that decides whether an unroutable message is returned. */
    default PublishResult publish(Message message, Producer producer) {
        return publish(message);
    }
}
