package io.sluicemq.api.admin;

import java.util.Map;

/**
 * Something that happened in the broker. The recent events and the event messages for clients both derive from it.
 *
 * @param atMillis the time in epoch milliseconds
 * @param virtualHost empty if the event does not concern a virtual host
 * @param subject the name of the affected queue, connection or file
 * @param text a description for operators; may be empty unless the kind is {@linkplain Kind#isKept kept}
 * @param fields the details that apply to the event; the recent events need not keep them
 */
public record BrokerEvent(
        long atMillis, Kind kind, String virtualHost, String subject, String text, Map<Field, Object> fields) {

    public BrokerEvent(long atMillis, Kind kind, String virtualHost, String subject, String text) {
        this(atMillis, kind, virtualHost, subject, text, Map.of());
    }

    /** Event types, whose names appear in the HTTP API. Each has its own buffer, so none can evict another. */
    public enum Kind {
        CONNECTION_OPENED,
        CONNECTION_CLOSED,
        /** An operator or the broker closed a connection. */
        CONNECTION_FORCED,
        /** A slow consumer was detected or disconnected. */
        SLOW_CONSUMER,
        /** An address blocked its first producer. */
        LIMIT_REACHED,
        /** A memory or disk alarm was raised or cleared. */
        RESOURCE_ALARM,
        /** The configuration was reloaded or partly changed. */
        RELOADED,
        /** A corrupt block of a queue's index was restored from its mirror, or rebuilt from its messages. */
        INDEX_RESTORED,
        /** An operator performed an admin action. */
        ADMIN_ACTION,

        // The following kinds are not kept, so they are emitted only while a client subscribes to events.
        QUEUE_CREATED,
        QUEUE_DELETED,
        TOPIC_CREATED,
        TOPIC_DELETED,
        EXCHANGE_CREATED,
        EXCHANGE_DELETED,
        CONSUMER_CREATED,
        CONSUMER_CLOSED,
        PRODUCER_BLOCKED,
        PRODUCER_UNBLOCKED,
        MESSAGE_EXPIRED,
        MESSAGE_DEAD_LETTERED,
        LOGIN_FAILED,
        LINK_CONNECTED,
        LINK_DISCONNECTED;

        public boolean isKept() {
            return compareTo(ADMIN_ACTION) <= 0;
        }
    }

    /** The details of an event. A value is a String unless stated otherwise. */
    public enum Field {
        CONNECTION,
        USER,
        PROTOCOL,
        CLIENT_ID,
        QUEUE,
        ADDRESS,
        /** {@code anycast} or {@code multicast}. */
        ROUTING_TYPE,
        /** A Boolean. */
        DURABLE,
        /** A Boolean. */
        TEMPORARY,
        CONSUMER_TAG,
        /** An Integer: the consumers of the queue or the topic after the event. */
        CONSUMER_COUNT,
        SELECTOR,
        /** The channel, AMQP 1.0 link or session of a producer. */
        PRODUCER,
        MESSAGE_ID,
        REASON,
        /** A Boolean: whether an alarm was raised rather than cleared. */
        ACTIVE
    }
}
