package io.sluicemq.broker.routing;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of a message's route that starts at one address.
 *
 * @param divert the divert that leads to the address, or null for the message's own address
 * @param exchanges the exchanges that the step visits, in order
 */
public record RouteStep<Q>(
        @Nullable Divert divert, String exchange, String key, List<String> exchanges, List<Q> queues) {}
