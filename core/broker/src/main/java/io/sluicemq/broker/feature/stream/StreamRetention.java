package io.sluicemq.broker.feature.stream;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.QueueCoordinator;
import io.sluicemq.broker.queue.index.RecentEntries;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the oldest message of a stream is removed.
 *
 * <p>RabbitMQ removes only whole segments, so its applications can read up to one segment beyond the limits of age and
 * size. A stream keeps that much too, except while the space might be needed for new messages.
 */
@LoopOwned
final class StreamRetention {
    /** Messages expire in batches, so that a busy stream does not read its index for each one. */
    private static final long MAX_INTERVAL_MILLIS = 1000;
    private static final int INTERVALS_PER_AGE = 100;

    private static final double MAX_DISK_PART = 0.5;

    private final QueueCoordinator queue;
    /** The size to which the stream is being shrunk once. */
    private long shrinkToBytes = Long.MAX_VALUE;
    private boolean shortOfDisk;
    /** Null if the stream has no maximum age. */
    private @Nullable AgeTracker ages;

    StreamRetention(QueueCoordinator queue) {
        this.queue = queue;
    }

    void onAppended(int headerBytes, int bodyBytes) {
        if (ages != null) {
            ages.onAppended(new RecentEntries(1, (long) headerBytes + bodyBytes, queue.clock().millis()));
        }
    }

    void shrink(long maxBytes) {
        shrinkToBytes = Math.min(shrinkToBytes, maxBytes);
    }

    /** @param usedPart the used part of a share of the disk that the stream counts towards */
    void onDiskSampled(double usedPart) {
        shortOfDisk = usedPart > MAX_DISK_PART;
        if (queue.ready().size() > 0 && surplusBytes() < queue.options().segmentBytes()) {
            queue.jobs().execute(queue.overflow()::dropOverflow);
        }
    }

    /** Returns why the oldest message must be removed now, or null. In that case, a timer checks the ages later. */
    @Nullable
    RemovalReason excess() {
        int count = queue.ready().size();
        if (count == 0 || queue.isFrozen()) {
            shrinkToBytes = Long.MAX_VALUE;
            return null;
        }
        // Headers count too, so that empty messages are limited.
        long contentBytes = queue.ready().sizeBytes() - (long) Message.OVERHEAD_BYTES * count;
        // The size of the broker's own streams also covers the overhead of their records.
        long bytes = queue.kind() == QueueKind.STREAM ? contentBytes : queue.ready().sizeBytes();
        if (bytes > shrinkToBytes) {
            return RemovalReason.LENGTH_LIMIT;
        }
        shrinkToBytes = Long.MAX_VALUE;
        long surplusBytes = surplusBytes();
        long maxBytes = queue.options().maxBodyBytes();
        if (count > 1 && maxBytes != QueueOptions.NONE && bytes - surplusBytes > maxBytes) {
            return RemovalReason.LENGTH_LIMIT;
        }
        return currentAges() instanceof AgeTracker tracker && (surplusBytes == 0 || count > 1)
                && tracker.hasExpired(count, contentBytes - surplusBytes) ? RemovalReason.EXPIRED : null;
    }

    /** Returns the size of the messages that stay beyond the limits. */
    private long surplusBytes() {
        return queue.kind() != QueueKind.STREAM || shortOfDisk || queue.account().isHalfFull()
                ? 0
                : queue.options().segmentBytes();
    }

    /** A policy can change the maximum age at any time. */
    private @Nullable AgeTracker currentAges() {
        long maxAgeMillis = queue.options().maxAgeMillis();
        if (maxAgeMillis != (ages == null ? QueueOptions.NONE : ages.maxAgeMillis)) {
            stop();
            ages = maxAgeMillis == QueueOptions.NONE ? null : new AgeTracker(maxAgeMillis);
        }
        return ages;
    }

    void stop() {
        if (ages != null && ages.timer != null) {
            ages.timer.cancel();
        }
        ages = null;
    }

    /** Counts the unexpired messages instead of the expired ones, because no removal changes their number. */
    private final class AgeTracker {
        private final long maxAgeMillis;
        /** The messages that had not expired at the last count, and all later ones. Null before the first count. */
        private @Nullable RecentEntries unexpired;
        private RecentEntries appendedSinceCount = RecentEntries.NONE;
        private long nextCountMillis = Long.MIN_VALUE;
        /** Set until the count is complete. */
        private Loop.@Nullable Timer timer;

        AgeTracker(long maxAgeMillis) {
            this.maxAgeMillis = maxAgeMillis;
        }

        void onAppended(RecentEntries message) {
            unexpired = unexpired == null ? null : unexpired.plus(message);
            appendedSinceCount = appendedSinceCount.plus(message);
        }

        /** Returns whether the oldest of the messages has expired, and the unexpired ones fit into this size. */
        boolean hasExpired(int count, long bytes) {
            if (unexpired != null && count > unexpired.count() && bytes >= unexpired.contentBytes()) {
                return true;
            }
            if (timer == null && bytes >= 0 && (unexpired == null || unexpired.count() > 0)) {
                long now = queue.clock().millis();
                long due = Math.max(nextCountMillis, unexpired == null ? now : unexpired.oldestMillis() + maxAgeMillis);
                timer = queue.jobs().schedule(TimeUnit.MILLISECONDS.toNanos(Math.max(0, due - now)), this::count);
            }
            return false;
        }

        private void count() {
            long now = queue.clock().millis();
            nextCountMillis = now + Math.min(MAX_INTERVAL_MILLIS, maxAgeMillis / INTERVALS_PER_AGE);
            appendedSinceCount = RecentEntries.NONE;
            RecentEntries.count(queue.ready().openPaged(0), now - maxAgeMillis, counted -> {
                timer = null;
                unexpired = counted.plus(appendedSinceCount);
                queue.overflow().dropOverflow();
            });
        }
    }
}
