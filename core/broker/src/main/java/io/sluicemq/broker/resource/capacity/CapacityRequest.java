package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.settings.AddressLimits;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A request for capacity waiting at a {@link BlockedProducerGate}. Immutable; compared by identity.
 *
 * @param loop the requester's loop
 * @param internal whether the broker itself is the requester, which takes priority over producers
 * @param bytes the largest useful grant
 * @param sinceNanos when the oldest publish was blocked
 * @param limits the account limits that the requester observed
 * @param keys what the request adds to the keys of a fair queue; null if it may not use the reserve for small keys
 */
public record CapacityRequest(
        CapacityAccount account, Requester requester, Loop loop, boolean internal, long minBytes, long minMessages,
        long bytes, long messages, long sinceNanos, AddressLimits limits, @Nullable KeyDemand keys) {

    /** The owner of a request. Called on its own loop, except for the constant display names and policy. */
    public interface Requester {

        /** Capacity was reserved, completing the request. The requester must release any unused part. */
        void onGranted(CapacityRequest ticket, long bytes, long messages);

        /** The limits changed and the request was discarded; the requester must try again. */
        void retry(CapacityRequest ticket);

        /** Whether the request waits under the fail and drop policies too. */
        default boolean alwaysBlocks() {
            return false;
        }

        /** Whether the request waits for {@link BlockedProducerGate#tryOverdraw}, and is then retried without a grant. */
        default boolean awaitsOverdraft(CapacityAccount account) {
            return false;
        }

        /** The account of the deferral queue whose messages are waiting; null for others. Any thread may call it. */
        default @Nullable CapacityAccount deferredIn() {
            return null;
        }

        /** The connection's display name. */
        String connection();

        /** The connection's name with its client ID and user. */
        default String client() {
            return connection();
        }

        /** The producer's display name within its connection. */
        String producer();

        /** Some of the blocked messages, or probes with their addresses. */
        default List<Message> messages() {
            return List.of();
        }

        boolean isWaitingFor(CapacityRequest ticket);

        int parkedMessages();

        long parkedBytes();
    }

    /** Whether it stands for confirmed messages that were deferred, and not for a producer. */
    public boolean isDeferred() {
        return requester.deferredIn() != null;
    }

    /** Whether this waiting request would fit, but usage is above the resume threshold. Callable on any loop. */
    public boolean awaitsResumeThreshold() {
        return !internal && account.fits(minBytes, minMessages) && account.isAboveResumeThreshold();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return this == other;
    }

    @Override
    public int hashCode() {
        return System.identityHashCode(this);
    }
}
