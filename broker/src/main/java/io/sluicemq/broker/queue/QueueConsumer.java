package io.sluicemq.broker.queue;

import io.sluicemq.api.ConsumerHandle;
import io.sluicemq.api.ConsumerSpec;
import io.sluicemq.api.ConsumerTarget;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;

/**
 * The queue-side state of a consumer, owned by the queue's loop. It can take a message while it is not paused, has
 * credit (prefetch, shared credit and delivery limit) and its window of unwritten bytes is open.
 */
public final class QueueConsumer {

    /** Maximum bytes in flight between a queue and one consumer's socket. */
    public static final int WINDOW_BYTES = 256 * 1024;

    /** The consumer argument that marks an admin operation; no protocol passes this name through. */
    public static final String ADMIN_ARGUMENT = "";

    private static final int UNLIMITED = Integer.MAX_VALUE;

    private final ConsumerSpec spec;
    private final ConsumerTarget sink;
    private final Loop clientLoop;
    private final Object client;
    private int credit;
    private int granted;
    private boolean creditRequested;
    /** Total deliveries allowed since the consumer started. */
    private long limit;

    private long delivered;
    private int limitChanges;
    private long windowBytes = WINDOW_BYTES;
    private ConsumerHandle.PauseReason paused = ConsumerHandle.PauseReason.NONE;
    /** Whether an operator has paused the queue. */
    private boolean queuePaused;
    private boolean ended;
    private int unsettled;
    private long settledMessages;
    private long unsettledBytes;
    /** Null without slow-consumer settings. */
    ConsumerProgress progress;
    private boolean stoppedByLimit;
    /** Number of messages marked undeliverable to this consumer. */
    int refusals;
    /** Number of message group buckets it owns. */
    int groups;
    private ConsumerCursor cursor;
    /** For a scanning consumer: whether unscanned messages may exist. */
    boolean mayMatch = true;
    boolean inRotation;

    /** @param client the identity of its connection */
    public QueueConsumer(ConsumerSpec spec, ConsumerTarget sink, Loop clientLoop, Object client) {
        this.spec = spec;
        this.sink = sink;
        this.clientLoop = clientLoop;
        this.client = client;
        this.credit = isPresettled() || spec.prefetch() == 0 ? UNLIMITED : spec.prefetch();
        this.limit = spec.credit() == ConsumerSpec.CreditMode.LIMIT ? 0 : Long.MAX_VALUE;
        this.stoppedByLimit = limit == 0;
    }

    public ConsumerSpec spec() {
        return spec;
    }

    ConsumerTarget sink() {
        return sink;
    }

    Loop clientLoop() {
        return clientLoop;
    }

    /** Returns whether deliveries count as accepted when sent. */
    boolean isPresettled() {
        return spec.settled() || spec.browseOnly();
    }

    boolean browses() {
        return spec.browseOnly();
    }

    /** Admin consumers may get messages from a paused queue. */
    boolean isAdmin() {
        return spec.arguments().containsKey(ADMIN_ARGUMENT);
    }

    int unsettled() {
        return unsettled;
    }

    /** Includes presettled deliveries. */
    long settledMessages() {
        return settledMessages;
    }

    public Object client() {
        return client;
    }

    boolean hasEnded() {
        return ended;
    }

    void end() {
        ended = true;
    }

    /** Returns whether it scans for messages instead of taking the head of the queue. */
    boolean filters() {
        return spec.noLocal() || refusals > 0 || spec.filter() != null || spec.browseOnly();
    }

    /** Returns whether the message matches and its group, if any, allows this consumer. */
    boolean accepts(QueueEntry entry) {
        return matches(entry)
                && (entry.message.group() == null || browses() || entry.queue.groups().allows(entry, this));
    }

    /** Applies no-local, the selector and undeliverable-here marks. */
    boolean matches(QueueEntry entry) {
        Message message = entry.message;
        return (!spec.noLocal() || message.publisher() != client)
                && (spec.filter() == null || spec.filter().matches(message))
                && !entry.isRefusedBy(this);
    }

    /** Returns whether its scan continues after a read or in a later loop iteration. */
    boolean isScanPending() {
        return cursor != null && (cursor.awaitsRead() || cursor.yielded);
    }

    ConsumerCursor cursor() {
        if (cursor == null) {
            cursor = new ConsumerCursor();
        }
        return cursor;
    }

    /** Sets the total number of deliveries allowed. */
    void limit(long count) {
        limit = count;
        limitChanges++;
        stoppedByLimit = limit <= delivered;
        if (stoppedByLimit && progress != null) {
            progress.onStopped();
        }
    }

    int limitChanges() {
        return limitChanges;
    }

    /** Discards the remaining credit, unless the limit was set since {@code changes} was read. */
    void limitToDelivered(int changes) {
        if (limitChanges == changes) {
            limit = delivered;
            stoppedByLimit = true;
            if (progress != null) {
                progress.onStopped();
            }
        }
    }

    /** Like {@link #canTake}, ignoring the window and shared credit. */
    boolean hasDemand() {
        return !ended && paused == ConsumerHandle.PauseReason.NONE && !queuePaused && credit > 0 && delivered < limit;
    }

    boolean isWindowOpen() {
        return windowBytes > 0;
    }

    boolean canTake() {
        return hasDemand() && windowBytes > 0 && (!spec.sharedCredit() || granted > 0);
    }

    /** Requests shared credit, once, if nothing else prevents a delivery. */
    void requestCredit(Loop loop) {
        if (spec.sharedCredit() && granted == 0 && !creditRequested && hasDemand() && windowBytes > 0) {
            creditRequested = true;
            loop.send(clientLoop, sink::onCreditNeeded);
        }
    }

    void grant(int messages) {
        creditRequested = false;
        granted += messages;
    }

    void returnUnusedCredit(Loop loop) {
        if (granted > 0) {
            int unused = granted;
            granted = 0;
            loop.send(clientLoop, () -> sink.onCreditReturned(unused));
        }
    }

    void onDelivered(int bytes) {
        windowBytes -= bytes;
        delivered++;
        if (spec.sharedCredit()) {
            granted--;
        }
        if (isPresettled()) {
            settledMessages++;
        } else {
            unsettled++;
            unsettledBytes += bytes;
            if (credit != UNLIMITED) {
                credit--;
            }
        }
    }

    void onSettled(int bytes) {
        unsettled--;
        unsettledBytes -= bytes;
        settledMessages++;
        if (credit != UNLIMITED) {
            credit++;
        }
    }

    long unwrittenBytes() {
        return WINDOW_BYTES - windowBytes;
    }

    void onWritten(long bytes) {
        windowBytes += bytes;
    }

    void pause(ConsumerHandle.PauseReason pause) {
        paused = pause;
        if (pause == ConsumerHandle.PauseReason.REQUESTED && progress != null) {
            progress.onStopped();
        }
    }

    void queuePaused(boolean pause) {
        queuePaused = pause;
        if (pause && progress != null) {
            progress.onStopped();
        }
    }

    long unsettledBytes() {
        return unsettledBytes;
    }

    long delivered() {
        return delivered;
    }

    /** Returns whether its client or an operator has stopped deliveries. */
    boolean isStopped() {
        return paused == ConsumerHandle.PauseReason.REQUESTED || stoppedByLimit || queuePaused;
    }

    boolean isAtLimit() {
        return delivered >= limit;
    }
}
