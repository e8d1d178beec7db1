package io.sluicemq.bench;

/** The thread on which the client library runs consumer callbacks. */
public enum CallbackDispatchMode {
    /** The library default: a pool per connection, with two threads per core. */
    POOL,
    /** The I/O thread, which avoids a thread handoff. */
    DIRECT
}
