package io.sluicemq.api.admin;

import java.util.List;

/** The labels of a virtual host, as in RabbitMQ's HTTP API. They do not affect its behavior. */
public record VirtualHostMetadata(String description, List<String> tags) {
    public static final VirtualHostMetadata NONE = new VirtualHostMetadata("", List.of());

    public VirtualHostMetadata {
        tags = List.copyOf(tags);
    }
}
