package io.sluicemq.broker.journal;

import static java.util.Objects.requireNonNull;

import org.jspecify.annotations.Nullable;

/** Releases confirms and other actions as journal positions become durable. A ring buffer owned by one loop. */
public final class DurabilityWaitQueue {

    private static final int MIN_CAPACITY = 64;

    private long[] positions = new long[MIN_CAPACITY];
    private @Nullable Runnable[] actions = new @Nullable Runnable[MIN_CAPACITY];
    private long head;
    private long tail;

    public boolean isEmpty() {
        return head == tail;
    }

    int size() {
        return (int) (tail - head);
    }

    public long first() {
        return positions[index(head)];
    }

    private int index(long at) {
        return (int) (at & positions.length - 1);
    }

    public void add(long position, Runnable action) {
        if (tail - head == positions.length) {
            resize(positions.length * 2);
        }
        assert isEmpty() || position >= positions[index(tail - 1)] : "journal positions awaited out of order";
        positions[index(tail)] = position;
        actions[index(tail++)] = action;
    }

    private void resize(int length) {
        long[] nextPositions = new long[length];
        @Nullable Runnable[] nextActions = new @Nullable Runnable[length];
        int size = size();
        for (int i = 0; i < size; i++) {
            nextPositions[i] = positions[index(head + i)];
            nextActions[i] = actions[index(head + i)];
        }
        positions = nextPositions;
        actions = nextActions;
        head = 0;
        tail = size;
    }

    /** Runs all actions whose position is below {@code durable}. */
    public void run(long durable) {
        while (head < tail && positions[index(head)] < durable) {
            Runnable action = requireNonNull(actions[index(head)]);
            actions[index(head++)] = null;
            action.run();
        }
        if (isEmpty() && positions.length > MIN_CAPACITY * 64) {
            positions = new long[MIN_CAPACITY];
            actions = new @Nullable Runnable[MIN_CAPACITY];
            head = 0;
            tail = 0;
        }
    }
}
