package io.sluicemq.broker.queue.pending;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Throttles a queue's producers to the rate of fast consumers, so that publishing does not starve consuming of CPU.
 * Throttling starts above the high watermark and ends at the low watermark, when the last consumer or the queue is
 * removed, or by timer. A burst of up to {@value #HIGH_MESSAGES} messages is never throttled.
 *
 * <p>Consumers are fast if they take an eighth of the high watermark in 20 ms (13,000 messages or 13 MB per second)
 * and keep that rate. Otherwise throttling backs off exponentially from 100 ms to 10 s, so a producer with slow consumers
 * soon loses only 20 ms every 10 s.
 */
@LoopOwned
public final class ProducerThrottle {

    /** Watermarks, in ready messages and body bytes. */
    static final int HIGH_MESSAGES = 2048;

    static final long HIGH_BYTES = 2 << 20;

    private static final int LOW_MESSAGES = 512;

    private static final long LOW_BYTES = 512 << 10;

    private static final long FIRST_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final long MAX_THROTTLE_NANOS = TimeUnit.SECONDS.toNanos(4);
    private static final long MIN_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long MAX_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Loop loop;
    private final Set<Producer> throttled = Collections.newSetFromMap(new IdentityHashMap<>());
    private boolean active;
    private @Nullable Producer latest;
    private Loop.@Nullable Timer timer;
    private long dequeued;
    private long sinceNanos;
    private boolean backingOff;
    private long backoffUntilNanos;
    private long backoffNanos = MIN_BACKOFF_NANOS;

    public ProducerThrottle(Loop loop) {
        this.loop = loop;
    }

    boolean isActive() {
        return active;
    }

    /** Called when a new message stays ready although the queue has consumers. */
    public void onEnqueued(Producer producer, int readyMessages, long readyBytes) {
        if (active) {
            if (producer != latest) {
                throttle(producer);
            }
        } else if (readyMessages > HIGH_MESSAGES || readyBytes > HIGH_BYTES) {
            if (backingOff) {
                if (loop.nanoTime() - backoffUntilNanos < 0) {
                    return;
                }
                backingOff = false;
            }
            active = true;
            dequeued = 0;
            sinceNanos = loop.nanoTime();
            throttle(producer);
            timer = loop.schedule(FIRST_CHECK_NANOS, () -> firstCheck(readyMessages, readyBytes));
        }
    }

    private void throttle(Producer producer) {
        latest = producer;
        if (throttled.add(producer)) {
            loop.send(producer.loop(), producer::throttle);
        }
    }

    /** Called, only while throttling, when a message is no longer ready. */
    void onRemoved(int readyMessages, long readyBytes) {
        dequeued++;
        if (readyMessages <= LOW_MESSAGES && readyBytes <= LOW_BYTES) {
            backoffNanos = MIN_BACKOFF_NANOS;
            release();
        }
    }

    private void firstCheck(int readyMessages, long readyBytes) {
        // A long queue need not drain faster than one at the high watermark, which large messages reach sooner.
        long atWatermark = Math.min(HIGH_MESSAGES, HIGH_BYTES * readyMessages / Math.max(1, readyBytes));
        long needed = Math.max(1, atWatermark / 8);
        if (dequeued < needed) {
            abandonThrottling();
        } else {
            scheduleCheck(needed * CHECK_NANOS / FIRST_CHECK_NANOS);
        }
    }

    private void scheduleCheck(long needed) {
        long dequeuedBefore = dequeued;
        timer = loop.schedule(CHECK_NANOS, () -> {
            if (dequeued - dequeuedBefore < needed) {
                abandonThrottling();
            } else if (loop.nanoTime() - sinceNanos >= MAX_THROTTLE_NANOS) {
                // Consumers are fast but the backlog is long: release the producers briefly.
                backOff(MIN_BACKOFF_NANOS);
            } else {
                scheduleCheck(needed);
            }
        });
    }

    private void abandonThrottling() {
        backOff(backoffNanos);
        backoffNanos = Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS);
    }

    private void backOff(long nanos) {
        backingOff = true;
        backoffUntilNanos = loop.nanoTime() + nanos;
        release();
    }

    public void release() {
        if (!active) {
            return;
        }
        active = false;
        latest = null;
        requireNonNull(timer).cancel();
        for (Producer producer : throttled) {
            loop.send(producer.loop(), producer::unthrottle);
        }
        throttled.clear();
    }
}
