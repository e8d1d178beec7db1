package io.sluicemq.api.session;

/** Receives broker-initiated events for one session, on the session's event loop. */
public interface SessionListener {

    /** Asks the protocol to close the connection and report the reason to the peer. */
    void onCloseRequested(String reason);

    /** Asks the protocol to close a connection whose peer does not read, releasing every {@link OutputHold}. */
    default void onOutputStalled(String reason) {
        onCloseRequested(reason);
    }

    /** Asks the protocol to close the connection, because another one has requested its {@link ResumableSession}. */
    default void onTakenOver() {
        onCloseRequested("another connection has taken over the session");
    }

    /** Signals that a resource alarm blocks this session. Not repeated before {@link #onResourceAlarmCleared}. */
    default void onResourceAlarm(String reason) {}

    default void onResourceAlarmCleared() {}

    /** Signals that the session is still blocked, but the alarms may apply to fewer of its publishes. */
    default void onResourceAlarmChanged() {}

    /**
     * Returns whether the client fails a send or a commit that gets no response in time. An alarm then only withholds its
     * credit, and the protocol must limit what the client still sends.
     */
    default boolean requestsTimeOut() {
        return false;
    }

    /**
     * Asks the protocol to stop processing input (true), because its publishes were expensive to route and other
     * clients must have their turn, or to continue (false). The values alternate.
     */
    default void onYield(boolean yielding) {}

    /** Asks the protocol to move incomplete bodies to the journal, because memory for input is short. */
    default void spillInput() {}

    /** Asks the protocol to stop reading (true) until there is memory for input, or to continue. The values alternate. */
    default void onInputWait(boolean waiting) {}

    default ConnectionDetails details() {
        return ConnectionDetails.UNKNOWN;
    }
}
