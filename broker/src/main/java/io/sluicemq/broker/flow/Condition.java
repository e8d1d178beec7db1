package io.sluicemq.broker.flow;

import io.sluicemq.api.session.WaitReason;

/**
 * The conditions that a message must meet before it is stored, in the order in which they are tested. The table that
 * opens docs/reference/flow-control.md has one row for each.
 */
public enum Condition {
    /** The selectors of its queues have been evaluated. */
    ROUTE(WaitReason.YIELDING),
    /** No earlier message of its producer waits under one of its order keys. */
    PREDECESSOR(WaitReason.PENDING_REQUESTS),
    /** No memory or disk alarm applies to its queues. */
    ALARM(WaitReason.ALARM),
    /** Its turn has come in every rate limit. */
    RATE(WaitReason.RATE_LIMIT),
    /** Capacity is reserved in all its accounts. */
    CAPACITY(WaitReason.FULL_ADDRESS),
    /** Every queue whose length limit rejects overflow has answered. */
    LENGTH_PROMISE(WaitReason.PENDING_REQUESTS),
    /** The journal accepts its record. */
    JOURNAL(WaitReason.JOURNAL_CAPACITY);

    private final WaitReason reason;

    Condition(WaitReason reason) {
        this.reason = reason;
    }

    /** Returns the reason that a message records while it does not meet this condition. */
    public WaitReason reason() {
        return reason;
    }
}
