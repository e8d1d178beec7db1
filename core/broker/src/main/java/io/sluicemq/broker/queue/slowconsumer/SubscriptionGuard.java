package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.api.CloseReason;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.RateLimiter;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.observe.metrics.SlowConsumerReporter;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.resource.capacity.EffectiveQueueLimits;
import io.sluicemq.broker.resource.container.MessageContainer;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Applies the {@link SubscriptionTerms} of one queue: it deletes a temporary subscription that stops its producers, and
 * warns of a kept one long before.
 *
 * <p>A burst can take a healthy subscription to its share until the queue has paged out, and a slow reader leaves its
 * share briefly with each acknowledgement. The guard therefore adds the time at the share, and subtracts the time below.
 * Only a reader that is catching up gets more time, because the producers must not wait for a slow disk on behalf of any other.
 * A reader that acknowledges in batches shows that by the messages that it receives, or by its {@link RemovalBatches}.
 */
@LoopOwned
public final class SubscriptionGuard {

    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** The score of a check. It is 1 while the queue pages out and its reader is catching up. */
    private static final int STEP = 8;
    private static final int FINAL_SCORE = 3 * STEP;
    /** A reader is catching up if its current rate would empty the queue within this many checks. */
    private static final int CATCH_UP_CHECKS = 50;
    /** One check ends a subscription whose reader has been stalled for this long. */
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The part of its share at which the warning starts, and below which it ends. */
    private static final double WARN_PART = 0.5;
    private static final double CLEAR_PART = 0.4;
    /** A lone queue reaches this part of message memory. */
    private static final double MEMORY_SHARE = 0.7;

    private final QueueState queue;
    private final MessageContainer container;
    private final EffectiveQueueLimits limits;
    private final SlowConsumerReporter reporter;
    private final RemovalBatches batches;
    private SubscriptionTerms terms = SubscriptionTerms.KEPT;
    private int score;
    /** The queue's removed and unacknowledged messages when the pending check was scheduled. */
    private long removedBefore;
    private int unackedBefore;
    private boolean checkPending;

    /** When the first message arrived after the latest removal or delivery, and the queue's counts at that time. */
    private long backlogSinceNanos;
    private long removedAtBacklog = -1;
    private int unackedAtBacklog;
    private boolean ending;
    private boolean warned;

    SubscriptionGuard(QueueState queue, MessageContainer container, EffectiveQueueLimits limits,
            SlowConsumerReporter reporter) {
        this.queue = queue;
        this.container = container;
        this.limits = limits;
        this.reporter = reporter;
        this.batches = new RemovalBatches(CHECK_NANOS, queue.loop().nanoTime(), queue.rates().removed());
    }

    void terms(SubscriptionTerms next) {
        if (next.ignoresOwnLimit() && !terms.ignoresOwnLimit()) {
            reporter.onLimitIgnored(container.holder());
        }
        if (next.endsAtShare() != terms.endsAtShare()) {
            container.disk().endsAtShare(next.endsAtShare());
            queue.journal().includeInDiskSample();
        }
        terms = next;
        limits.imposed(next.imposedLimits());
        if (next.endsAtShare()) {
            clearWarning();
        }
        if (isAtMemoryShare() || container.disk().isLimited()) {
            onShareReached();
        }
    }

    /** Returns the publish rate that applies instead of the configured one, or null. */
    public RateLimiter.@Nullable Rate imposedRate() {
        return terms.imposedRate();
    }

    /** Called when the queue has been marked as being at its share of memory or disk. */
    public void onShareReached() {
        if (terms.endsAtShare() && !checkPending) {
            checkPending = true;
            removedBefore = queue.rates().removed();
            unackedBefore = queue.unacked().size();
            queue.jobs().schedule(CHECK_NANOS, this::check);
        }
    }

    private boolean isAtMemoryShare() {
        return container.alarm().blocksProducers();
    }

    private void check() {
        checkPending = false;
        if (queue.isRemoved() || !terms.endsAtShare()) {
            return;
        }
        sampleRemovals();
        boolean disk = container.disk().holdsBacklog() && container.disk().blocks(container.disk().storesPersistent());
        if (container.isFrozen() || !(disk || isAtMemoryShare())) {
            score = Math.max(0, score - STEP);
        } else if (hasStalled()) {
            score = FINAL_SCORE;
        } else {
            boolean pagesOut = container.needsPageOut() || queue.hasExcessUnacked();
            score += !disk && pagesOut && isCatchingUp() ? 1 : STEP;
        }
        if (score >= FINAL_SCORE) {
            score = 0;
            end("its share of " + (disk ? Resource.DISK : Resource.MESSAGE_MEMORY).description());
        } else if (score > 0) {
            onShareReached();
        }
    }

    private boolean hasStalled() {
        long now = queue.loop().nanoTime();
        return !hasReaderAdvanced() && now - backlogSinceNanos >= STALL_NANOS
                && batches.hasStalledFor(STALL_NANOS, now);
    }

    private boolean hasReaderAdvanced() {
        return removedAtBacklog != queue.rates().removed() || unackedAtBacklog != queue.unacked().size();
    }

    private boolean isCatchingUp() {
        long taken = queue.rates().removed() - removedBefore + Math.max(0, queue.unacked().size() - unackedBefore);
        double expected = batches.expectedWithin(CATCH_UP_CHECKS * CHECK_NANOS, queue.loop().nanoTime());
        return Math.max((double) taken * CATCH_UP_CHECKS, expected) >= (double) queue.account().usedMessages();
    }

    private void sampleRemovals() {
        if (terms.endsAtShare() && !batches.hasSampled(queue.rates().removed())) {
            batches.sample(queue.loop().nanoTime(), queue.rates().removed());
        }
    }

    /** Called for each message that the queue stores. */
    public void onEnqueued() {
        if (terms.endsAtShare() && hasReaderAdvanced()) {
            removedAtBacklog = queue.rates().removed();
            unackedAtBacklog = queue.unacked().size();
            backlogSinceNanos = queue.loop().nanoTime();
        }
        sampleRemovals();
        if (terms.endsAtShare() && container.disk().isLimited()) {
            onShareReached(); // a limited queue blocks only once it needs the disk
        }
        if (terms.endsAtOwnLimit() && terms.imposedLimits() != null) {
            AddressLimits own = limits.configured();
            boolean pages = own.policy() == AddressFullPolicy.PAGE;
            if (exceeds(queue.account().usedBytes(), pages ? own.pageLimitBytes() : own.maxBytes())
                    || !pages && exceeds(queue.account().usedMessages(), own.maxMessages())) {
                end("the size limit that its name or arguments select");
            }
        }
    }

    private static boolean exceeds(long used, long limit) {
        return limit != AddressLimits.NONE && used > limit;
    }

    /** Returns whether the queue accepts a message beyond its length limit. A temporary one is then deleted. */
    public boolean acceptsOverflow() {
        if (terms.endsAtOwnLimit()) {
            end("its length limit");
        }
        return terms.endsAtOwnLimit() || terms.ignoresLength();
    }

    private void end(String limit) {
        if (!ending) {
            ending = true;
            // The caller may be the queue in the middle of an update.
            queue.loop().execute(() -> disconnectAndDelete(limit));
        }
    }

    /** Does not wait for the consumers to close, because their sockets may not accept the error. */
    private void disconnectAndDelete(String limit) {
        ending = false;
        if (queue.isRemoved() || container.isFrozen()) {
            return;
        }
        List<QueueConsumer> readers =
                queue.consumers().all().stream().filter(each -> !each.forwards() && !each.isAdmin()).toList();
        reporter.onSubscriptionEnded(container.holder(), limit, queue.account().usedMessages(), readers.size());
        for (QueueConsumer reader : readers) {
            ConsumerTarget sink = reader.sink();
            queue.loop().send(reader.clientLoop(),
                    reader.closing(CloseReason.SLOW_CONSUMER, "its temporary subscription reached " + limit, 0,
                            () -> sink.disconnectSlowConsumer(ConsumerTarget.DisconnectScope.CHANNEL)));
        }
        queue.remove();
        if (readers.isEmpty() && queue.owner() instanceof ConnectionIdentity owner) {
            owner.requestClose(CloseReason.SLOW_CONSUMER,
                    ConsumerTarget.TOO_SLOW + " Queue '" + queue.name() + "' reached " + limit);
        }
    }

    /**
     * @param ownPart the part of its share of the disk that the queue uses
     * @param parentPart the same for its application or user, whichever is larger. Many small subscriptions reach that
     *     share together, and those without a consumer are the cause.
     */
    public void onDiskSampled(double ownPart, double parentPart) {
        if (terms.endsAtShare() || queue.isRemoved()) {
            return;
        }
        MessageContainer.Usage usage = container.gauges();
        long unpageableBytes = usage.memoryBytes() - usage.residentBytes() - usage.unsettledResidentBytes();
        double memory = unpageableBytes / (MEMORY_SHARE * queue.memory().budget().budgetBytes());
        double disk = queue.consumers().size() == 0 ? Math.max(ownPart, parentPart) : ownPart;
        double part = Math.max(memory, disk);
        if (part < CLEAR_PART) {
            clearWarning();
        } else if (part >= WARN_PART && !warned) {
            warned = true;
            reporter.onNearShare(container.holder(), memory > disk ? Resource.MESSAGE_MEMORY : Resource.DISK,
                    queue.account().usedMessages());
        }
    }

    /** Returns whether the queue has used half of the share at which it will block its producers. */
    public boolean isNearShare() {
        return warned;
    }

    public void clearWarning() {
        if (warned) {
            warned = false;
            reporter.onNearShareEnded();
        }
    }
}
