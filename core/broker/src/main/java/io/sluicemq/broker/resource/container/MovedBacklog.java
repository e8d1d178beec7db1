package io.sluicemq.broker.resource.container;

import org.jspecify.annotations.Nullable;

/**
 * The messages that a queue has moved into another one beyond that queue's share of the disk. They count against the
 * share of their source until the other queue is within its own again. A move therefore never waits for a share, and
 * still makes no room for producers.
 *
 * @param holder the queue that has the messages now; the largest, if there are several
 */
public record MovedBacklog(MessageContainer holder, long bytes) {

    MovedBacklog plus(MessageContainer other, long moreBytes) {
        return new MovedBacklog(other.account().usedBytes() > holder.account().usedBytes() ? other : holder,
                bytes + moreBytes);
    }

    /** Returns the part that the holder can still have beyond its share, or null. */
    @Nullable
    MovedBacklog remaining() {
        long left = Math.min(bytes, holder.account().usedBytes());
        return holder.disk().isLimited() && left > 0 ? new MovedBacklog(holder, left) : null;
    }
}
