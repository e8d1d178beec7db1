package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Sets a topic permission, which matches keys. The components are those of {@link PermissionRequest}. */
@RabbitMqRequest
public record TopicPermissionRequest(
        String exchange, @Omitted @Nullable String write, @Omitted @Nullable List<String> writePatterns,
        @Omitted @Nullable String read, @Omitted @Nullable List<String> readPatterns) {}
