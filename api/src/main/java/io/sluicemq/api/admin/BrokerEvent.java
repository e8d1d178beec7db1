package io.sluicemq.api.admin;

/**
 * An entry in the broker's history of recent events.
 *
 * @param atMillis the time in epoch milliseconds
 * @param virtualHost empty if the event does not concern a virtual host
 * @param subject the name of the affected queue, connection or file
 */
public record BrokerEvent(long atMillis, Kind kind, String virtualHost, String subject, String text) {

    /** Event types, whose names appear in the HTTP API. Each has its own history, so none can evict another. */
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
        /** An operator performed an admin action. */
        ADMIN_ACTION
    }
}
