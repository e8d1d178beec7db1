package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the unsettled deliveries of a consumer link in their session after a non-closing detach, because dispositions
 * still apply to them (part 2, §2.7.6). Meanwhile the link keeps its name and counts towards the link memory limit.
 */
@LoopOwned
final class DetachedDeliveries {

    private final ConsumerLink link;
    /** Null if the source has no timeout. */
    private Loop.@Nullable Timer expiry;

    private int count;

    private DetachedDeliveries(ConsumerLink link) {
        this.link = link;
    }

    /** Returns null if the link has no unsettled deliveries. A positive timeout runs {@code onExpired}. */
    static @Nullable DetachedDeliveries hold(ConsumerLink link, long timeoutSeconds, Runnable onExpired) {
        DetachedDeliveries held = new DetachedDeliveries(link);
        link.session().sent().forEach(sent -> held.count += sent.link() == link ? 1 : 0);
        if (held.count == 0) {
            return null;
        }
        link.connection().addLinkBytes(link.memoryBytes());
        if (timeoutSeconds > 0) {
            held.expiry = link.connection().loop().schedule(TimeUnit.SECONDS.toNanos(timeoutSeconds), onExpired);
        }
        return held;
    }

    /** Counts a settled delivery; returns whether it was the last. */
    boolean onSettled() {
        return --count == 0;
    }

    /** Frees the link's name and memory. */
    void close() {
        link.connection().linkNames().remove(link.key(), link);
        link.connection().releaseLinkBytes(link.memoryBytes());
        if (expiry != null) {
            expiry.cancel();
        }
    }
}
