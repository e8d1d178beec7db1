package io.sluicemq.api.bridge;

import java.util.List;

/**
 * The status of a bridge or federation: a local entry, or one that a connected peer runs on this broker.
 *
 * @param configuredHere false for a peer's entry
 * @param peer the current URL, or the remote address of a peer's entry
 * @param state {@link BridgeState#FLOWING} while the connection is open, otherwise the reason why it is not
 * @param sinceMillis when the state began, in epoch milliseconds
 * @param reason the last connection error; empty while connected
 * @param sent messages sent since the entry started, including those of detached links
 * @param links the matching queues and topics, also while disconnected
 */
public record BridgeStatus(
        String name,
        BridgePolicy.Mode mode,
        String virtualHost,
        boolean configuredHere,
        String peer,
        BridgeState state,
        long sinceMillis,
        String reason,
        long sent,
        long received,
        List<Destination> links) {

    public BridgeStatus {
        links = List.copyOf(links);
    }

    /**
     * The link of one queue or topic in one direction.
     *
     * @param queue the local queue, or the exchange of an incoming topic link
     * @param reasons the cause of the state, followed by the cause of that cause, and so on across brokers
     * @param messages messages transferred
     */
    public record Destination(
            String queue,
            boolean outgoing,
            BridgeState state,
            long sinceMillis,
            List<String> reasons,
            long messages,
            long credit,
            long unsettled,
            long inDoubt) {

        public Destination {
            reasons = List.copyOf(reasons);
        }
    }
}
