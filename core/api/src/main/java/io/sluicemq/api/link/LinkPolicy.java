package io.sluicemq.api.link;

import java.util.List;

/**
 * Which messages a bridge or federation transfers, and when. A SluiceMQ peer receives this part of the configuration.
 *
 * @param queues patterns of queue names, as in {@code address-settings}
 * @param exclude patterns that take precedence over {@code queues} and {@code topics}
 * @param topics patterns of topic names
 * @param consumerWindowBytes a federation's fixed window; 0 to pull only while there is excess capacity
 * @param prefetchSize the maximum of messages granted or unsettled on one link, from 1 to 65535
 */
public record LinkPolicy(
        Mode mode,
        List<String> queues,
        List<String> exclude,
        List<String> topics,
        DispatchType dispatchType,
        long consumerWindowBytes,
        int prefetchSize,
        boolean duplex,
        int maxHops) {

    /** The kind of entry and, for a bridge, its {@code forward} key. */
    public enum Mode {
        BRIDGE_ALWAYS,
        BRIDGE_ON_DEMAND,
        FEDERATION;

        /** Returns {@code bridge} or {@code federation}. */
        public String kind() {
            return this == FEDERATION ? "federation" : "bridge";
        }
    }

    /** Whether the sender waits for the outcome before it removes a message. Federations always wait. */
    public enum DispatchType {
        /** Waits for persistent messages only. */
        AUTO,
        ALWAYS_SYNC,
        ALWAYS_ASYNC
    }

    public LinkPolicy {
        queues = List.copyOf(queues);
        exclude = List.copyOf(exclude);
        topics = List.copyOf(topics);
    }
}
