package io.sluicemq.protocol.artemis;

import org.jspecify.annotations.Nullable;

/**
 * The fields of a create-session packet, without the credentials.
 *
 * @param version the client's protocol version
 * @param confirmationWindow the bytes after which the client expects its packets to be confirmed; -1 for never
 */
record CoreSessionOptions(
        long channel,
        int version,
        int largeMessageBytes,
        boolean xa,
        boolean autoCommitSends,
        boolean autoCommitAcks,
        int confirmationWindow,
        boolean preAcknowledge,
        @Nullable String defaultAddress) {}
