package io.sluicemq.broker.feature.fair;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The messages that have returned to a lane. They return in any order, so they form ascending <em>runs</em>, as in an
 * external merge sort. Only the <em>head</em> of a run is an object, and the rest is a {@link LaneTail}, which is paged out.
 * A new message is a head without a rest, until enough of them have accumulated for a {@link #merge}.
 */
@LoopOwned
final class RequeuedMessages {
    private static final int MIN_UNMERGED = 8;
    private static final int MAX_UNMERGED = 4096;
    /** A merge visits every run and can add one, so it waits for this many messages per run. */
    private static final int UNMERGED_PER_RUN = 4;

    /** @param second when the message was published, in epoch seconds */
    private record Head(long second, @Nullable LaneTail rest) {}

    private final TreeMap<Long, Head> heads = new TreeMap<>();
    /** The runs whose next head has yet to be taken from their rest. */
    private final ArrayDeque<LaneTail> headless = new ArrayDeque<>(0);
    /** The number of heads that have a rest. */
    private int runs;

    boolean isEmpty() {
        return heads.isEmpty() && headless.isEmpty();
    }

    /** Returns the lowest sequence number. There must be a message, and every run must have a head. */
    long first() {
        return heads.firstKey();
    }

    /** Returns the second of the first head if it precedes a sequence number, and otherwise {@code other}. */
    long secondBefore(long sequence, long other) {
        return !heads.isEmpty() && heads.firstKey() < sequence ? heads.firstEntry().getValue().second : other;
    }

    /** @param rest null for a new message, and otherwise the {@link #headlessRun} from which the message was taken */
    void addHead(long sequence, long second, @Nullable LaneTail rest) {
        heads.put(sequence, new Head(second, rest));
        if (rest != null) {
            headless.remove();
            runs++;
        }
    }

    void removeHead(long sequence) {
        if (requireNonNull(heads.remove(sequence)).rest instanceof LaneTail rest) {
            headless.add(rest);
            runs--;
        }
    }

    /** Releases the runs that have ended, and returns one that needs a head, or null. */
    @Nullable
    LaneTail headlessRun() {
        while (!headless.isEmpty() && headless.element().isEmpty()) {
            headless.remove().close();
        }
        return headless.peek();
    }

    boolean needsMerge() {
        return heads.size() - runs >= Math.clamp((long) UNMERGED_PER_RUN * runs, MIN_UNMERGED, MAX_UNMERGED);
    }

    /**
     * Appends each new message to the run that ends closest before it. Only the first can find none, and starts a run.
     *
     * @param onMerged receives each sequence number that is no longer a head
     */
    void merge(Supplier<LaneTail> newRun, LongConsumer onMerged) {
        TreeMap<Long, LaneTail> byEnd = new TreeMap<>();
        for (Iterator<Map.Entry<Long, Head>> all = heads.entrySet().iterator(); all.hasNext();) {
            Map.Entry<Long, Head> each = all.next();
            long sequence = each.getKey();
            Head head = each.getValue();
            if (head.rest instanceof LaneTail rest) {
                byEnd.put(Math.max(sequence, rest.lastSequence()), rest);
            } else if (byEnd.lowerKey(sequence) instanceof Long end) {
                LaneTail rest = requireNonNull(byEnd.remove(end));
                rest.add(sequence, head.second);
                byEnd.put(sequence, rest);
                all.remove();
                onMerged.accept(sequence);
            } else {
                LaneTail rest = newRun.get();
                each.setValue(new Head(head.second, rest));
                byEnd.put(sequence, rest);
                runs++;
            }
        }
    }

    /** Reports about {@code max} of the next messages, and returns their number. The first run may hold all of them. */
    int peek(int max, LongConsumer out) {
        int[] reported = {0};
        LongConsumer counted = sequence -> {
            reported[0]++;
            out.accept(sequence);
        };
        int perRun = max;
        for (Map.Entry<Long, Head> each : heads.entrySet()) {
            counted.accept(each.getKey());
            if (each.getValue().rest instanceof LaneTail rest) {
                rest.peek(perRun - 1, counted);
                perRun = max / runs;
            }
            if (reported[0] >= 2 * max - 1) {
                break;
            }
        }
        return reported[0];
    }
}
