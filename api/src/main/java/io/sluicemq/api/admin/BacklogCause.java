package io.sluicemq.api.admin;

/** The reason why a queue's messages wait. Operators see the {@link #label} and the {@link #advice}. */
public enum BacklogCause {
    UNREADABLE_INDEX("unreadable index",
            "Check the disk. If the log has SMQ5113, stop the broker and run 'sluicemq journal repair'."),
    RETENTION("long retention", "Lower max-age or max-length-bytes with a policy, or raise the limit."),
    PAUSED("paused", "Resume the queue with 'sluicemq resume'."),
    DEAD_LETTERS("blocked dead letters", "Create the dead-letter queue, consume its messages or raise its limit."),
    REDELIVERY_LOOP("repeated redeliveries",
            "This is typical of a poison message. Set max-delivery-attempts and a dead-letter-address, or pause the"
                    + " queue and move the message."),
    RATE_LIMIT("rate limit", "Raise max-dispatch-rate with 'sluicemq limit', or publish less."),
    NO_CONSUMER("no consumer", "Start a consumer. If none will return, delete the queue or give it a limit."),
    LINK("waiting for a link", "Check the state of the link, and run 'sluicemq why' on the receiving broker."),
    SELECTORS("no selector matches",
            "Compare the selectors with the messages in 'sluicemq browse'. Add a consumer for them, or move them."),
    STALLED_CONSUMER("stalled consumer",
            "Check that the application still runs, and that it acknowledges or commits. Closing its connection"
                    + " returns its unacknowledged messages to the queue."),
    BUSY_GROUP("busy group",
            "More consumers do not help, because a group goes to one of them. Divide the messages into more groups."),
    SMALL_PREFETCH("small prefetch",
            "Raise the prefetch or credit, for example to 100. If the rate stays the same, the processing time is the"
                    + " limit, so add consumers."),
    TOO_FEW_CONSUMERS("consumers too slow", "Add consumers or make them faster, or set max-publish-rate.");

    private final String label;
    private final String advice;

    BacklogCause(String label, String advice) {
        this.label = label;
        this.advice = advice;
    }

    public String label() {
        return label;
    }

    public String advice() {
        return advice;
    }
}
