package io.sluicemq.broker.queue;

import io.sluicemq.api.Consumer;
import io.sluicemq.api.ConsumerSink;
import io.sluicemq.api.ConsumerSpec;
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
    public static final String OPERATES = "";

    private static final int UNLIMITED = Integer.MAX_VALUE;

    private final ConsumerSpec spec;
    private final ConsumerSink sink;
    private final Loop clientLoop;
    private final Object client;
    private int credit;
    private int granted;
    private boolean creditAsked;
    /** Total deliveries allowed since the consumer started. */
    private long limit;

    private long given;
    private int limitChanges;
    private long windowBytes = WINDOW_BYTES;
    private Consumer.Pause paused = Consumer.Pause.NONE;
    /** Whether an operator has paused the queue. */
    private boolean queuePaused;
    private boolean ended;
    private int unsettled;
    private long settledMessages;
    private long unsettledBytes;
    /** Null without slow-consumer settings. */
    ConsumerWatch watch;
    private boolean limitStops;
    /** Number of messages marked undeliverable to this consumer. */
    int refusals;
    /** Number of message group buckets it owns. */
    int groups;
    private Outlook outlook;
    /** For a scanning consumer: whether unscanned messages may exist. */
    boolean mayFind = true;
    boolean inLine;

    /** @param client the identity of its connection */
    public QueueConsumer(ConsumerSpec spec, ConsumerSink sink, Loop clientLoop, Object client) {
        this.spec = spec;
        this.sink = sink;
        this.clientLoop = clientLoop;
        this.client = client;
        this.credit = settles() || spec.prefetch() == 0 ? UNLIMITED : spec.prefetch();
        this.limit = spec.credit() == ConsumerSpec.Credit.LIMIT ? 0 : Long.MAX_VALUE;
        this.limitStops = limit == 0;
    }

    public ConsumerSpec spec() {
        return spec;
    }

    ConsumerSink sink() {
        return sink;
    }

    Loop clientLoop() {
        return clientLoop;
    }

    /** Returns whether deliveries count as accepted when sent. */
    boolean settles() {
        return spec.settled() || spec.browses();
    }

    boolean browses() {
        return spec.browses();
    }

    /** Admin consumers may get messages from a paused queue. */
    boolean operates() {
        return spec.arguments().containsKey(OPERATES);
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
        return spec.noLocal() || refusals > 0 || spec.filter() != null || spec.browses();
    }

    /** Returns whether the message matches and its group, if any, allows this consumer. */
    boolean accepts(QueueEntry entry) {
        return wants(entry)
                && (entry.message.group() == null || browses() || entry.queue.groups().allows(entry, this));
    }

    /** Applies no-local, the selector and undeliverable-here marks. */
    boolean wants(QueueEntry entry) {
        Message message = entry.message;
        return (!spec.noLocal() || message.publisher() != client)
                && (spec.filter() == null || spec.filter().matches(message))
                && !entry.isRefusedBy(this);
    }

    /** Returns whether its scan continues after a read or in a later loop iteration. */
    boolean waits() {
        return outlook != null && (outlook.waits() || outlook.pauses);
    }

    Outlook outlook() {
        if (outlook == null) {
            outlook = new Outlook();
        }
        return outlook;
    }

    /** Sets the total number of deliveries allowed. */
    void limit(long deliveries) {
        limit = deliveries;
        limitChanges++;
        limitStops = limit <= given;
        if (limitStops && watch != null) {
            watch.stopped();
        }
    }

    int limitChanges() {
        return limitChanges;
    }

    /** Discards the remaining credit, unless the limit was set since {@code changes} was read. */
    void limitToGiven(int changes) {
        if (limitChanges == changes) {
            limit = given;
            limitStops = true;
            if (watch != null) {
                watch.stopped();
            }
        }
    }

    /** Like {@link #canTake}, ignoring the window and shared credit. */
    boolean wantsMore() {
        return !ended && paused == Consumer.Pause.NONE && !queuePaused && credit > 0 && given < limit;
    }

    boolean isWindowOpen() {
        return windowBytes > 0;
    }

    boolean canTake() {
        return wantsMore() && windowBytes > 0 && (!spec.sharedCredit() || granted > 0);
    }

    /** Requests shared credit, once, if nothing else prevents a delivery. */
    void askForCredit(Loop here) {
        if (spec.sharedCredit() && granted == 0 && !creditAsked && wantsMore() && windowBytes > 0) {
            creditAsked = true;
            here.send(clientLoop, sink::creditWanted);
        }
    }

    void grant(int messages) {
        creditAsked = false;
        granted += messages;
    }

    void returnUnused(Loop here) {
        if (granted > 0) {
            int unused = granted;
            granted = 0;
            here.send(clientLoop, () -> sink.creditReturned(unused));
        }
    }

    void taken(int bytes) {
        windowBytes -= bytes;
        given++;
        if (spec.sharedCredit()) {
            granted--;
        }
        if (settles()) {
            settledMessages++;
        } else {
            unsettled++;
            unsettledBytes += bytes;
            if (credit != UNLIMITED) {
                credit--;
            }
        }
    }

    void settledOne(int bytes) {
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

    void written(long bytes) {
        windowBytes += bytes;
    }

    void pause(Consumer.Pause pause) {
        paused = pause;
        if (pause == Consumer.Pause.WISHED && watch != null) {
            watch.stopped();
        }
    }

    void queuePaused(boolean pauses) {
        queuePaused = pauses;
        if (pauses && watch != null) {
            watch.stopped();
        }
    }

    long unsettledBytes() {
        return unsettledBytes;
    }

    long given() {
        return given;
    }

    /** Returns whether its client or an operator has stopped deliveries. */
    boolean isStopped() {
        return paused == Consumer.Pause.WISHED || limitStops || queuePaused;
    }

    boolean isOutOfLimit() {
        return given >= limit;
    }
}
