package io.sluicemq.base.resource;

import java.util.Locale;

/** Every resource that clients can exhaust. Each is divided by the {@link SharingRule}. */
public enum Resource {

    MESSAGE_MEMORY(Unit.BYTES, "message memory", "producers are blocked"),

    INPUT_MEMORY(Unit.BYTES, "memory for input", "connections are read in turns"),

    UNACKNOWLEDGED_MEMORY(Unit.BYTES, "memory for unacknowledged messages", "consumers receive one message at a time"),

    PREFETCH_RESERVE(Unit.BYTES, "the reserve for finite prefetches", "consumers receive less than their prefetch"),

    DELIVERY_STATE_MEMORY(Unit.BYTES, "memory for the state of returned messages",
            "delivery counts are evicted, and consumers that refuse further messages are closed"),

    TRANSACTION_MEMORY(Unit.BYTES, "memory for open transactions", "large transactions fail"),

    XA_MEMORY(Unit.BYTES, "memory for XA branches", "new XA branches fail"),

    CONVERSION_MEMORY(Unit.BYTES, "memory for conversions", "conversions of large bodies wait"),

    TOPOLOGY_MEMORY(Unit.BYTES, "topology memory", "new queues, exchanges, bindings and sessions are refused"),

    CONNECTION_MEMORY(Unit.BYTES, "connection memory", "new connections, channels, links and consumers are refused"),

    SEARCH_INDEX_MEMORY(Unit.BYTES, "memory for search indexes", "searches read the messages that are not indexed"),

    DUPLICATE_IDS(Unit.BYTES, "memory for duplicate IDs", "the oldest IDs are evicted"),

    PRODUCER_SEQUENCES(Unit.BYTES, "memory for producer sequence numbers", "the oldest numbers are evicted"),

    BLOCKED_PUBLISH_DISK(Unit.BYTES, "disk space for blocked publishes", "blocked publishes stay in memory"),

    DISK(Unit.BYTES, "disk space", "messages that need the disk are blocked"),

    WORKER_DISK(Unit.BYTES, "the workers' reserve of disk space", "sends beyond a share wait for acknowledgements"),

    WORKER_MEMORY(Unit.BYTES, "the workers' reserve of memory", "sends beyond a share wait for acknowledgements"),

    JOURNAL_RESERVE(Unit.BYTES, "the journal's reserve",
            "new durable definitions, session state and XA branches are refused"),

    DIRECT_MEMORY(Unit.BYTES, "direct memory", "deliveries wait, and clients that do not read may be disconnected"),

    FILE_DESCRIPTORS(Unit.COUNT, "file descriptors", "new connections are refused"),

    UNAUTHENTICATED_CONNECTIONS(Unit.BYTES, "memory for connections before the login",
            "new connections replace the oldest idle ones"),

    HTTP_CONNECTIONS(Unit.COUNT, "HTTP connections", "idle connections are closed"),

    HTTP_REQUESTS(Unit.COUNT, "concurrent HTTP requests", "further requests wait, and then fail"),

    HTTP_REQUEST_MEMORY(Unit.BYTES, "memory for HTTP request bodies", "requests with a body wait, and then fail"),

    HTTP_RESPONSE_MEMORY(Unit.BYTES, "memory for HTTP responses", "large responses wait, and then fail"),

    MANAGEMENT_QUERIES(Unit.COUNT, "concurrent management queries", "traces and management requests wait"),

    MANAGEMENT_IMPORTS(Unit.COUNT, "concurrent imports", "further imports wait, and then fail"),

    MESSAGE_OPERATIONS(Unit.COUNT, "running operations on messages", "new operations are refused"),

    PASSWORD_HASHING(Unit.COUNT, "the queue for password hashing", "logins are told to try again"),

    IDENTITY_PROVIDER_LOGINS(Unit.COUNT, "the queue for identity providers", "logins are told to try again"),

    EVENT_LOOP_TIME(Unit.NANOSECONDS, "event-loop time", "connections wait for their turn");

    /** The unit of a resource's capacity and usage. */
    public enum Unit {
        BYTES, COUNT, NANOSECONDS;

        /** Formats an amount for an operator, such as {@code 12 MiB}. */
        public String format(long amount) {
            return switch (this) {
                case COUNT -> Long.toString(amount);
                case NANOSECONDS -> amount / 1_000_000 + " ms";
                case BYTES -> amount < 10 << 10
                        ? amount + " bytes"
                        : amount < 10 << 20 ? (amount >> 10) + " KiB" : (amount >> 20) + " MiB";
            };
        }
    }

    private final Unit unit;
    private final String description;
    private final String effect;

    Resource(Unit unit, String description, String effect) {
        this.unit = unit;
        this.description = description;
        this.effect = effect;
    }

    public Unit unit() {
        return unit;
    }

    /** Returns a noun phrase for errors and {@code why}, such as {@code topology memory}. */
    public String description() {
        return description;
    }

    /** Returns a clause that states what happens to a holder at its limit. */
    public String effect() {
        return effect;
    }

    /** Returns whether a holder at its limit replaces its old entries. It stays full, and is not reported as limited. */
    boolean evicts() {
        return this == DUPLICATE_IDS || this == PRODUCER_SEQUENCES;
    }

    /** Returns the name in metrics and the HTTP API, such as {@code topology-memory}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
