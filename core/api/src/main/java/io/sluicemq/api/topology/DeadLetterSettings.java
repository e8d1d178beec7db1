package io.sluicemq.api.topology;

import org.jspecify.annotations.Nullable;

/**
 * An address's redelivery and dead-letter configuration.
 *
 * @param maxDeliveryAttempts the delivery limit, or {@link #UNLIMITED}
 * @param deadLetterAddress the queue for messages that are rejected or exceed the limit; null to drop them
 * @param expiryAddress the queue for expired messages; null to use the dead-letter address
 * @param redelivery the back-off after a failed delivery
 */
public record DeadLetterSettings(int maxDeliveryAttempts, @Nullable String deadLetterAddress,
        @Nullable String expiryAddress, RedeliveryBackoff redelivery) {

    public static final int UNLIMITED = 0;
}
