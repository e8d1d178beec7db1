package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.message.MessageFilter;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Settings for resolving sources and targets.
 *
 * @param autoCreateQueues whether missing queues are created on first use
 * @param selectors compiles a selector; throws {@link IllegalArgumentException} with a readable message if invalid
 * @param names generates unguessable names
 */
public record TerminusOptions(
        boolean autoCreateQueues, Function<String, @Nullable MessageFilter> selectors, Supplier<String> names) {}
