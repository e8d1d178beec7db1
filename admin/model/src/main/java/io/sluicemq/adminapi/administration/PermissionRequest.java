package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Sets permissions. Each needs its regular expression or its patterns; see {@link PermissionInfo}. */
@RabbitMqRequest
public record PermissionRequest(
        @Omitted @Nullable String configure,
        @Omitted @Nullable List<String> configurePatterns, @Omitted @Nullable String write,
        @Omitted @Nullable List<String> writePatterns, @Omitted @Nullable String read,
        @Omitted @Nullable List<String> readPatterns) {}
