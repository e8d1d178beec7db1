package io.sluicemq.broker.queue.bridge;

import java.util.List;
import java.util.stream.Stream;

/**
 * The metadata that the home sends with a copy. It travels in place of the message's path.
 *
 * @param epoch the consumer's epoch at dispatch; a copy of an earlier one was recalled
 * @param number 0 for a browser's copy
 * @param windowBytes the bytes counted against the window of the consumer's proxy
 * @param remaining see {@link io.sluicemq.api.consumer.Delivery#remaining}
 */
public record CopyHeader(
        String queue, long session, long consumer, long epoch, long number, int windowBytes, int deliveryCount,
        int remaining, boolean redelivered, boolean acquired) {

    private static final int ITEMS = 10;

    List<String> toPath() {
        return Stream.of(
                queue, session, consumer, epoch, number, windowBytes, deliveryCount, remaining, redelivered, acquired)
                .map(String::valueOf)
                .toList();
    }

    /** @throws IllegalArgumentException if the path is malformed */
    public static CopyHeader of(List<String> path) {
        if (path.size() < ITEMS) {
            throw new IllegalArgumentException("incomplete header of a copy");
        }
        return new CopyHeader(
                path.get(0), Long.parseLong(path.get(1)), Long.parseLong(path.get(2)), Long.parseLong(path.get(3)),
                Long.parseLong(path.get(4)), Integer.parseInt(path.get(5)), Integer.parseInt(path.get(6)),
                Integer.parseInt(path.get(7)), Boolean.parseBoolean(path.get(8)), Boolean.parseBoolean(path.get(9)));
    }
}
