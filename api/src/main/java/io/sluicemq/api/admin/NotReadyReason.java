package io.sluicemq.api.admin;

/** A reason the broker cannot accept messages. The constant names appear in health check responses. */
public enum NotReadyReason {
    STOPPING("the broker is shutting down"),
    LOG_FAILED("the journal has failed"),
    /** The disk is full, or the journal has reached its size limit. */
    LOG_FULL("the journal or its disk is full"),
    MEMORY_SHORTAGE("a memory alarm is active"),
    LOOPS_STUCK("an event loop did not respond in time");

    private final String description;

    NotReadyReason(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
