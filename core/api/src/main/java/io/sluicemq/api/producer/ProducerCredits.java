package io.sluicemq.api.producer;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/**
 * One producer's credit for one address: capacity reserved before messages arrive. Every publish spends one message of
 * credit. A message sent to the address draws its actual size from the reservation and needs further capacity only if
 * it exceeds the whole reservation. Owned by the client's event loop.
 *
 * <p>Credit equals granted minus published minus revoked messages. Messages sent beyond the credit are admitted as if
 * the producer had none: the address's policy blocks or rejects them.
 *
 * <p>Credit is granted in full if no limit applies, or if the policy is {@code fail}, {@code drop} or {@code ring},
 * which act when the message arrives.
 */
@LoopOwned
public interface ProducerCredits {

    /**
     * Requests more credit. The broker grants a fair share of the free capacity, at least one message. If no message
     * fits, or an alarm blocks the producer, the request is queued. After {@code block-timeout}, a producer without
     * credit is granted one message with no reserved capacity, and that message is rejected immediately.
     *
     * @param messages the maximum number of additional messages, at least 1
     * @param bytesEach the expected {@link Message#sizeBytes} of each, at least 1
     * @return the number granted now; if 0, the request is pending until {@link Listener#onGranted} is called
     * @throws IllegalStateException if this is closed or a request is pending
     */
    int request(int messages, long bytesEach);

    /** Returns the remaining credit, in messages. */
    int messages();

    /** Returns whether a limit currently applies. If so, granting many messages of unknown size is unsafe. */
    boolean isLimited();

    /** Returns whether a memory or disk alarm blocks this producer. It need not block the whole session. */
    boolean isBlockedByAlarm();

    /** Returns whether a request is pending. Credit is never granted without a request. */
    boolean isRequestPending();

    /** Returns the limit that blocked the pending request, or null if no request is waiting for capacity. */
    @Nullable
    BlockedReason blockedReason();

    /** Releases up to {@code messages} of credit that is unused or was spent on messages never published. */
    void release(int messages);

    /** Called by the {@link Producer} when its last parked publish has been admitted or rejected. */
    void onParkedDrained();

    /** Releases all credit and cancels a pending request. The listener is not called again. Idempotent. */
    void close();

    /** Receives credit changes on the client's event loop, never from within a call to the session or its credits. */
    interface Listener {

        /** A pending request was granted, for at least one message. */
        void onGranted(int messages);

        /**
         * The broker revoked credit because other producers are blocked or a message did not fit. Messages already sent
         * are admitted as if without credit. The producer may queue a new request immediately.
         */
        void onRevoked(int messages);
    }
}
