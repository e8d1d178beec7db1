package io.sluicemq.api.blocking;

import io.sluicemq.base.KeyOrder;
import java.util.List;

/**
 * A period in which one subject blocked producers, without interruption or repeatedly.
 *
 * @param startMillis the start of the first block, in epoch milliseconds
 * @param endMillis the end of the last block; the current time if it is ongoing
 * @param blockedMillis the total duration of the blocks
 * @param reason the limit, alarm or state during the longest block
 * @param producers the first {@value #MAX_PRODUCERS} producers of each virtual host
 * @param causes why no capacity was freed during the longest block
 */
public record BlockingEpisode(
        Subject subject,
        long startMillis,
        long endMillis,
        boolean ongoing,
        long blocks,
        long blockedMillis,
        long longestStartMillis,
        long longestMillis,
        String reason,
        List<Note> producers,
        List<Note> causes) {

    public static final int MAX_PRODUCERS = 10;

    /**
     * What blocks producers.
     *
     * @param virtualHost empty for the whole broker
     * @param kind an address kind, {@code alarm}, {@code bridge}, {@code federation} or {@code cluster}
     * @param queue for a link, its local queue, if it has one; otherwise empty
     * @param peer for a link, its direction and peer, such as {@code to amqp://dc2:5672}; otherwise empty
     */
    public record Subject(String virtualHost, String kind, String name, String queue, String peer)
            implements Comparable<Subject> {

        public Subject(String virtualHost, String kind, String name) {
            this(virtualHost, kind, name, "", "");
        }

        @Override
        public int compareTo(Subject other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    /** Text that only users of the virtual host may see; if that is empty, all users may. */
    public record Note(String virtualHost, String text) {}
}
