package io.sluicemq.broker.queue.entry;

import java.util.ArrayList;
import java.util.List;

/**
 * The items that links between shards add to a message's path. The path is stored with the message, so they need no
 * journal record of their own. They are in parentheses, which no node ID starts with, and do not count as hops.
 */
public final class ShardPath {

    private static final String MOVED = "(shard)";
    private static final String DELIVERED = "(delivered)";
    private static final int MAX_DIGITS = 9;

    private ShardPath() {}

    /** Returns whether the message has come from another shard to meet a demand. */
    public static boolean hasMoved(List<String> path) {
        return path.contains(MOVED);
    }

    /** Returns the nodes of a path, in a new list. */
    public static List<String> nodes(List<String> path) {
        List<String> nodes = new ArrayList<>(path);
        nodes.removeIf(item -> item.startsWith("("));
        return nodes;
    }

    /**
     * Returns the path with which a message leaves for another shard.
     *
     * @param moved false if the message is to count as published on its new shard
     */
    public static List<String> next(QueueEntry entry, boolean moved) {
        List<String> path = nodes(entry.queuedMessage().path());
        if (moved) {
            path.add(MOVED);
        }
        if (entry.redelivered()) {
            path.add(DELIVERED + entry.deliveryCount());
        }
        return path;
    }

    /** Continues the redelivery flag and the delivery count that the message had on its previous shard. */
    public static void inheritDeliveries(QueueEntry entry) {
        List<String> path = entry.queuedMessage().path();
        if (!path.isEmpty() && path.getLast().startsWith(DELIVERED)) {
            String count = path.getLast().substring(DELIVERED.length());
            entry.markRedelivered();
            if (!count.isEmpty() && count.length() <= MAX_DIGITS && count.chars().allMatch(Character::isDigit)) {
                entry.setDeliveryCount(Math.max(entry.deliveryCount(), Integer.parseInt(count)));
            }
        }
    }
}
