package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.queue.slowconsumer.OldestMessageAge;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a partition offers its messages to other shards.
 *
 * <p>A partition with local consumers has a <em>surplus</em> once a message has waited for {@link #WAIT_NANOS}, and
 * until it is empty. Its links are paused without a surplus, so a consumer that is briefly out of credit moves no
 * messages. The other shards are told of the first surplus, and of its end only after {@link #IDLE_NANOS}.
 */
@LoopOwned
public final class SupplyTracker {

    private static final long WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final long AGE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final int SCHEDULED_BATCH = 256;

    /** Called on the queue's loop. */
    public interface Listener {
        void onSupply(boolean offered);
    }

    private final QueueState queue;
    private final Listener listener;
    private final IntConsumer releaseScheduled;
    private final Runnable updateLinks;
    private Loop.@Nullable Timer waitTimer;
    private Loop.@Nullable Timer idleTimer;
    private long lastSurplusNanos;
    private boolean surplus;
    private boolean open;
    private boolean announced;
    private boolean draining;
    private boolean scheduled;
    private boolean paused;
    private boolean measuring;
    private @Nullable OldestMessageAge ages;
    private long oldestMillis = Long.MAX_VALUE;

    /** Whether a link to another broker pulls on demand. The other shards show their demand only for an offer. */
    private boolean hasUpstream;

    /**
     * @param releaseScheduled makes up to the given number of scheduled messages ready
     * @param updateLinks runs when the links must examine this tracker and the ready messages again
     */
    public SupplyTracker(QueueState queue, Listener listener, IntConsumer releaseScheduled, Runnable updateLinks) {
        this.queue = queue;
        this.listener = listener;
        this.releaseScheduled = releaseScheduled;
        this.updateLinks = updateLinks;
    }

    /** Returns whether links to other shards may take messages. */
    boolean isOpen() {
        return open;
    }

    public boolean isDraining() {
        return draining;
    }

    /** Returns whether a backup has paused the transfers. */
    boolean isPaused() {
        return paused;
    }

    /** Returns when the oldest message of the surplus became ready, or {@link Long#MAX_VALUE}. */
    long oldestMillis() {
        return oldestMillis;
    }

    void setHasUpstream(boolean value) {
        hasUpstream = value;
        if (value) {
            announce();
        }
    }

    public void update(boolean drain, boolean pause) {
        draining = drain;
        paused = pause;
        open &= !pause;
        queue.setMayHaveEarly(!drain);
        updateLinks.run();
        evaluate();
    }

    /** Called when the messages or the consumers may have changed. With local consumers it rarely does any work. */
    public void onChanged() {
        if (!scheduled && (waitTimer == null || isUnattended())) {
            scheduled = true;
            queue.loop().atIterationEnd(() -> {
                scheduled = false;
                evaluate();
            });
        }
    }

    private boolean isUnattended() {
        return !queue.consumers().hasLocal();
    }

    private void evaluate() {
        if (queue.isRemoved()) {
            return;
        }
        boolean waiting = queue.ready().size() > 0 || draining && queue.scheduledCount() > 0;
        surplus = waiting && (surplus || isUnattended() || draining);
        if (surplus) {
            announce();
            if (!measuring && queue.consumers().size() > queue.consumers().sizeWithoutShards()) {
                measuring = true;
                queue.loop().schedule(AGE_NANOS, this::measureAge);
            }
        } else if (waitTimer == null && !isUnattended()) {
            long[] ends = queue.ready().nextSequences();
            waitTimer = queue.loop().schedule(WAIT_NANOS, () -> afterWait(ends));
        }
        boolean next = !paused && (draining || isUnattended() || surplus);
        if (next != open) {
            open = next;
            updateLinks.run();
        }
        if (draining && queue.ready().size() == 0 && queue.scheduledCount() > 0 && movableAtOnce() > 0) {
            releaseScheduled.accept(movableAtOnce());
        }
    }

    /** Runs periodically while another shard has consumers for a surplus. */
    private void measureAge() {
        measuring = false;
        if (ages == null) {
            ages = new OldestMessageAge(queue.ready(), queue.loop(), queue.journal());
        }
        oldestMillis = surplus ? ages.oldestReadyMillis() : Long.MAX_VALUE;
        updateLinks.run();
    }

    /**
     * Returns how many scheduled messages can leave without waiting among the ready ones. There, a length limit could
     * drop them, and a bridge would deliver them before their time.
     */
    private int movableAtOnce() {
        if (queue.consumers().sizeWithoutShards() > 0) {
            return 0;
        }
        long credit = queue.consumers().all().stream()
                .filter(each -> each.linkRule() != null)
                .mapToLong(each -> each.freeCredit(1))
                .sum();
        QueueOptions options = queue.options();
        boolean limited = options.maxMessages() != QueueOptions.NONE || options.maxBodyBytes() != QueueOptions.NONE;
        return (int) Math.min(credit, limited ? 1 : SCHEDULED_BATCH);
    }

    /** @param ends the next sequence number of each priority level when the wait began */
    private void afterWait(long[] ends) {
        waitTimer = null;
        for (int level = 0; level < ends.length; level++) {
            surplus |= queue.ready().first(level) instanceof QueueEntry first && first.sequence() < ends[level]
                    || queue.ready().hasPaged(level) && queue.ready().paged(level).firstSequence() < ends[level];
        }
        if (queue.ready().size() > 0) {
            evaluate();
        }
    }

    /** Counts a message that a link has taken at once, which was therefore never seen waiting. */
    void announce() {
        lastSurplusNanos = queue.loop().nanoTime();
        if (!announced) {
            announced = true;
            listener.onSupply(true);
        }
        if (idleTimer == null) {
            idleTimer = queue.loop().schedule(IDLE_NANOS, this::checkIdle);
        }
    }

    private void checkIdle() {
        long remaining = surplus || hasUpstream ? IDLE_NANOS : lastSurplusNanos + IDLE_NANOS - queue.loop().nanoTime();
        idleTimer = remaining > 0 && !queue.isRemoved() ? queue.loop().schedule(remaining, this::checkIdle) : null;
        if (idleTimer == null) {
            announced = false;
            listener.onSupply(false);
        }
    }
}
