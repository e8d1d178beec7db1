package io.sluicemq.api;

/** The counters of RabbitMQ's {@code message_stats}, for a queue, a channel, a virtual host or the broker. */
public enum MessageCounter {
    /** A message entered the queue. Elsewhere, a producer sent a message, whatever its number of queues is. */
    PUBLISH,
    /** A publish received a positive confirm or outcome. */
    CONFIRM,
    /** A message reached no queue, and its producer was told. */
    RETURN_UNROUTABLE,
    /** A message reached no queue, and its producer was not told. */
    DROP_UNROUTABLE,
    DELIVER,
    DELIVER_NO_ACK,
    GET,
    GET_NO_ACK,
    GET_EMPTY,
    /** A delivery or get was marked as redelivered. It also counts as a delivery or get. */
    REDELIVER,
    ACK;

    static final int COUNT = values().length;
}
