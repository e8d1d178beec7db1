package io.sluicemq.api.admin;

import java.util.List;

/**
 * The attributes of a virtual host, as in RabbitMQ's HTTP API. The description and tags do not affect its behavior.
 *
 * @param defaultQueueType the {@code x-queue-type} of new durable queues that are declared without one
 */
public record VirtualHostMetadata(String description, List<String> tags, String defaultQueueType) {
    public static final String CLASSIC = "classic";
    public static final String QUORUM = "quorum";
    public static final VirtualHostMetadata NONE = new VirtualHostMetadata("", List.of(), CLASSIC);

    public VirtualHostMetadata {
        tags = List.copyOf(tags);
    }
}
