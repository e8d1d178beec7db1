package io.sluicemq.api.message;

/** Encodes a transient message that the broker itself sends, in a format that keeps every type. Thread-safe. */
public interface MessageEncoder {

    Message encode(String exchange, String routingKey, PortableMessage content);
}
