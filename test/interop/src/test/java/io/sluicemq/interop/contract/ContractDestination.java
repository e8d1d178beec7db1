package io.sluicemq.interop.contract;

import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Queue;
import jakarta.jms.Topic;

/**
 * A queue or topic.
 *
 * @param handle the JMS object of a temporary or reply destination; null if the name identifies the destination
 */
record ContractDestination(Kind kind, String name, Destination handle) {

    enum Kind {
        QUEUE,
        TOPIC
    }

    static ContractDestination queue(String name) {
        return new ContractDestination(Kind.QUEUE, name, null);
    }

    static ContractDestination of(Destination handle) throws JMSException {
        return switch (handle) {
            case null -> null;
            case Queue queue -> new ContractDestination(Kind.QUEUE, queue.getQueueName(), handle);
            case Topic topic -> new ContractDestination(Kind.TOPIC, topic.getTopicName(), handle);
            default -> new ContractDestination(Kind.QUEUE, handle.toString(), handle);
        };
    }
}
