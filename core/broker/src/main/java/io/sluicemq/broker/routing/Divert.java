package io.sluicemq.broker.routing;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.WildcardPattern;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A rule that sends the messages of some addresses to others, as a copy or instead. It covers Artemis' diverts and
 * ActiveMQ's composite destinations and mirrored queues.
 *
 * @param match the names of the source addresses
 * @param filter selects the messages, or null for all
 * @param exclusive whether a selected message bypasses its own address, even if no target's filter selects it
 */
public record Divert(
        String name,
        String virtualHost,
        WildcardPattern match,
        Side side,
        @Nullable MessageFilter filter,
        boolean exclusive,
        List<Target> targets) {

    /** In the name of a target that is not a queue, this stands for the name of the source address. */
    public static final String PLACEHOLDER = "{address}";

    /** The part of an address that a rule refers to. */
    public enum Side {
        QUEUE,
        TOPIC,
        /** Both the queue and the topic with the name. */
        ADDRESS;

        boolean includes(Side other) {
            return this == ADDRESS || this == other;
        }
    }

    /**
     * @param filter selects the messages for this target, or null for all
     * @param declared whether the configuration declares anycast queues for the address, so that none is created
     */
    public record Target(String name, Side side, @Nullable MessageFilter filter, boolean declared) {

        public Target(String name, Side side, @Nullable MessageFilter filter) {
            this(name, side, filter, false);
        }
    }

    public Divert {
        targets = List.copyOf(targets);
    }

    boolean matches(String address, Side addressSide) {
        return side.includes(addressSide) && match.matches(address);
    }
}
