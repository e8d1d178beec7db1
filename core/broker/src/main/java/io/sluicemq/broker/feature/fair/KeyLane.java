package io.sluicemq.broker.feature.fair;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** The ready messages of one key and priority level, in order of their sequence numbers. */
@LoopOwned
final class KeyLane {
    /** In place of a sequence number. */
    static final long NONE = Long.MAX_VALUE;

    private final FairKey key;
    private final int level;
    private final boolean single;
    private final LaneRotation.Turn turn = new LaneRotation.Turn(this);

    /** The first message that has never left the lane; {@link #NONE} while it is being taken from the tail. */
    private long front = NONE;
    private long frontSecond;
    private @Nullable LaneTail tail;
    private @Nullable RequeuedMessages requeued;
    private boolean parked;

    /** @param single whether it holds one message that a consumer has passed over */
    KeyLane(FairKey key, int level, boolean single) {
        this.key = key;
        this.level = level;
        this.single = single;
    }

    FairKey key() {
        return key;
    }

    int level() {
        return level;
    }

    boolean isSingle() {
        return single;
    }

    LaneRotation.Turn turn() {
        return turn;
    }

    /** Returns whether it waits for a consumer that accepts its first message. */
    boolean isParked() {
        return parked;
    }

    void setParked(boolean value) {
        parked = value;
    }

    @Nullable
    LaneTail tail() {
        return tail;
    }

    void setTail(@Nullable LaneTail value) {
        tail = value;
    }

    long front() {
        return front;
    }

    void setFront(long sequence, long second) {
        front = sequence;
        frontSecond = second;
    }

    boolean needsFront() {
        return front == NONE && tail != null && !tail.isEmpty();
    }

    /** Returns a tail from which a message must be taken before the {@link #first} is known, or null. */
    @Nullable
    LaneTail tailToAdvance() {
        if (requeued != null) {
            if (requeued.headlessRun() instanceof LaneTail run) {
                return run;
            }
            requeued = requeued.isEmpty() ? null : requeued;
        }
        return needsFront() ? tail : null;
    }

    boolean isEmpty() {
        return tailToAdvance() == null && front == NONE && requeued == null;
    }

    /** Returns the sequence number of the next message; {@link #NONE} while that is unknown. */
    long first() {
        if (tailToAdvance() != null) {
            return NONE;
        }
        return requeued == null ? front : Math.min(front, requeued.first());
    }

    /** Returns when the next message was published, in epoch seconds. */
    long firstSecond() {
        return requeued == null ? frontSecond : requeued.secondBefore(front, frontSecond);
    }

    RequeuedMessages openRequeued() {
        requeued = requeued == null ? new RequeuedMessages() : requeued;
        return requeued;
    }

    /** Removes the front, or a head of the requeued messages. */
    void remove(long sequence) {
        if (sequence == front) {
            front = NONE;
        } else {
            requireNonNull(requeued).removeHead(sequence);
        }
    }

    /** Reports about {@code max} of its next messages, some of which may have left the queue. */
    void peek(int max, LongConsumer out) {
        int reported = requeued == null ? 0 : requeued.peek(max, out);
        if (front != NONE) {
            out.accept(front);
        }
        if (tail != null) {
            tail.peek(max - 1 - reported, out);
        }
    }
}
