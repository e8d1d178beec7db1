package io.sluicemq.api;

/** Receives broker-initiated events for one session, on the session's event loop. */
public interface ClientEvents {

    /** Asks the protocol to close the connection and report the reason to the peer. */
    void closeRequested(String reason);

    /** Signals that publishing is blocked by a resource alarm. Not repeated before {@link #resourcesRecovered}. */
    void resourcesLow(String reason);

    void resourcesRecovered();

    default ClientDetails details() {
        return ClientDetails.UNKNOWN;
    }
}
