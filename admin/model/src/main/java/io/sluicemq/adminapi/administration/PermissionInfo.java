package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The permissions of a user or a group in a virtual host, or its topic permission for an exchange. Each permission is
 * one of RabbitMQ's regular expressions, with patterns beside it if it cannot express them.
 */
public record PermissionInfo(
        @Omitted @Nullable String user, @Omitted @Nullable String group, String vhost,
        @Omitted @Nullable String configure,
        @Omitted @Nullable List<String> configurePatterns, @Omitted @Nullable String write,
        @Omitted @Nullable List<String> writePatterns, @Omitted @Nullable String read,
        @Omitted @Nullable List<String> readPatterns, @Omitted @Nullable String exchange) {}
