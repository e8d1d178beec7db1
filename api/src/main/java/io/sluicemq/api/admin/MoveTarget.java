package io.sluicemq.api.admin;

/** The destination of messages moved by an operator. */
public sealed interface MoveTarget {

    /** One exchange and routing key. Use the default exchange (empty name) to address a queue. */
    record ToExchange(String exchange, String routingKey) implements MoveTarget {}

    /**
     * Returns each message to the queue that last dead-lettered it or, failing that, to its original exchange and
     * routing key. A message that was never dead-lettered is not moved.
     */
    record ToOrigin() implements MoveTarget {}
}
