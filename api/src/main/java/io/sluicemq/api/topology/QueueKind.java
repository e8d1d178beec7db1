package io.sluicemq.api.topology;

import java.util.Set;

/**
 * A queue's purpose, and the rules that therefore apply to it. The code that creates a queue assigns its kind, which never
 * changes. Who may read the queue is a matter of its {@link Ownership}.
 */
public enum QueueKind {
    /** Declared by a client or an operator, or created on their behalf. */
    CLIENT(Rule.ADDRESS_SETTINGS, Rule.POLICIES, Rule.HOST_ACCOUNT, Rule.TOPIC_ACCOUNTS, Rule.EXPIRY, Rule.BINDINGS),

    /** A client's queue that keeps its messages after their delivery. Each consumer has its own offset. */
    STREAM(Rule.ADDRESS_SETTINGS, Rule.POLICIES, Rule.HOST_ACCOUNT, Rule.TOPIC_ACCOUNTS, Rule.EXPIRY, Rule.BINDINGS),

    /** Holds the messages of an MQTT session, or of a subscription that such sessions share. */
    SESSION(Rule.ADDRESS_SETTINGS, Rule.POLICIES, Rule.HOST_ACCOUNT, Rule.TOPIC_ACCOUNTS, Rule.EXPIRY, Rule.BINDINGS),

    /** Collects topic messages or replies for another broker. */
    LINK(Rule.ADDRESS_SETTINGS, Rule.HOST_ACCOUNT, Rule.TOPIC_ACCOUNTS, Rule.EXPIRY),

    /** Holds the last retained message of each topic. No consumer would release the capacity of those topics. */
    RETAINED(Rule.HOST_ACCOUNT),

    /** Holds confirmed messages that wait for capacity, so they must not use any. */
    DEFERRAL(),

    /** A stream of a message history. Only the broker writes, reads and deletes it, and no quota counts it. */
    HISTORY();

    /** A rule from which some kinds are exempt. */
    public enum Rule {
        /** The address settings that match the queue apply. */
        ADDRESS_SETTINGS,
        /** The policies that match the queue apply. */
        POLICIES,
        /** Its messages count against the limits of the virtual host. */
        HOST_ACCOUNT,
        /** Its messages count against the limits of the topics and exchanges through which they arrived. */
        TOPIC_ACCOUNTS,
        /** {@code x-expires} deletes the unused queue even if it holds messages. */
        EXPIRY,
        /** Clients and declarations may bind the queue to an exchange. */
        BINDINGS
    }

    @SuppressWarnings("ImmutableEnumChecker") // the result of Set.of
    private final Set<Rule> rules;

    QueueKind(Rule... rules) {
        this.rules = Set.of(rules);
    }

    /** Returns whether clients and operators choose the names of such queues. */
    public boolean isDeclaredByClients() {
        return this == CLIENT || this == STREAM;
    }

    public boolean has(Rule rule) {
        return rules.contains(rule);
    }
}
