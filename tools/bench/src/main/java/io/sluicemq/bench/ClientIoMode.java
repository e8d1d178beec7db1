package io.sluicemq.bench;

/** The transport of the RabbitMQ Java client. */
public enum ClientIoMode {
    /** Blocking sockets (the library default): one reader thread per connection, one write per publish. */
    SOCKET,
    /** One Netty event loop per connection; a burst of publishes shares a write. */
    NETTY
}
