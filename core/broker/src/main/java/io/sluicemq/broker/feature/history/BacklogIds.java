package io.sluicemq.broker.feature.history;

import io.sluicemq.api.message.HistoryId;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.MessageScan.Place;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Gives IDs to the messages that a purge saves and that are older than their history. Such a message does not carry its
 * ID, but may still be delivered or removed before the purge. Its number therefore follows from its place in the queue,
 * which costs a bit of memory for each message.
 */
@LoopOwned
final class BacklogIds {
    private final long[] endSequences;
    private final long[] firstNumbers;
    private final MessageNumberSet examined = new MessageNumberSet();
    private final MessageNumberSet adopted = new MessageNumberSet();
    private int history;

    /** @param endSequences the next sequence number of each priority level */
    BacklogIds(long[] endSequences, HistoryRecorder recorder) {
        this.endSequences = endSequences;
        this.firstNumbers = Arrays.stream(endSequences).map(recorder::newNumbers).toArray();
    }

    /**
     * Returns false for a message that has arrived since the purge began, and for one that was examined before. A scan
     * finds a message twice if its redelivery delay ends meanwhile.
     */
    boolean markExamined(Place place) {
        if (!isCovered(place) || examined.contains(numberOf(place))) {
            return false;
        }
        examined.set(numberOf(place), true);
        return true;
    }

    /** The place must have been {@linkplain #markExamined examined}. */
    HistoryId adopt(Place place, int historyKey) {
        history = historyKey;
        adopted.set(numberOf(place), true);
        return new HistoryId(history, numberOf(place), (short) 0);
    }

    /** Returns null unless the message at this place was adopted. */
    @Nullable
    HistoryId find(Place place) {
        return isCovered(place) && adopted.contains(numberOf(place))
                ? new HistoryId(history, numberOf(place), (short) 0)
                : null;
    }

    private boolean isCovered(Place place) {
        return place.sequence() >= 0 && place.sequence() < endSequences[place.level()];
    }

    private long numberOf(Place place) {
        return firstNumbers[place.level()] + place.sequence();
    }
}
