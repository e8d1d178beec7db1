package io.sluicemq.broker.settings;

/** The action taken when a message arrives at a full address. */
public enum AddressFullPolicy {
    /** Block the producer until capacity is available. */
    BLOCK,
    /** Page the message out to disk; the limit applies to memory only. */
    PAGE,
    /** Drop the message but confirm it to the producer. */
    DROP,
    /** Reject the message. */
    FAIL,
    /** Drop the oldest messages to admit the new one. */
    RING
}
