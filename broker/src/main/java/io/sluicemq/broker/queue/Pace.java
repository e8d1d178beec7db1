package io.sluicemq.broker.queue;

import io.sluicemq.api.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Throttles a queue's producers to the rate of fast consumers, so that publishing does not starve consuming of CPU.
 * Throttling starts above the high watermark and ends at the low watermark, when the last consumer or the queue is
 * removed, or by timer. A burst of up to {@value #HIGH_MESSAGES} messages is never throttled.
 *
 * <p>Consumers are fast if they take an eighth of the high watermark in 20 ms (about 13,000 messages per second) and
 * keep that rate. Otherwise throttling backs off exponentially from 100 ms to 10 s, so a producer with slow consumers
 * soon loses only 20 ms every 10 s.
 */
@LoopOwned
final class Pace {

    /** Watermarks, in ready messages and body bytes. */
    static final int HIGH_MESSAGES = 2048;

    static final long HIGH_BYTES = 2 << 20;

    private static final int LOW_MESSAGES = 512;

    private static final long LOW_BYTES = 512 << 10;

    private static final long FIRST_GLANCE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long GLANCE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final long LONGEST_NANOS = TimeUnit.SECONDS.toNanos(4);
    private static final long FIRST_REST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long LONGEST_REST_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Loop loop;
    private final Set<Producer> held = Collections.newSetFromMap(new IdentityHashMap<>());
    private boolean holding;
    private Producer latest;
    private Loop.Timer timer;
    private long taken;
    private long sinceNanos;
    private boolean resting;
    private long restUntilNanos;
    private long restNanos = FIRST_REST_NANOS;

    Pace(Loop loop) {
        this.loop = loop;
    }

    boolean isHolding() {
        return holding;
    }

    /** Called when a new message stays ready although the queue has consumers. */
    void waits(Producer producer, int readyMessages, long readyBytes) {
        if (holding) {
            if (producer != latest) {
                hold(producer);
            }
        } else if (readyMessages > HIGH_MESSAGES || readyBytes > HIGH_BYTES) {
            if (resting) {
                if (loop.nanoTime() - restUntilNanos < 0) {
                    return;
                }
                resting = false;
            }
            holding = true;
            taken = 0;
            sinceNanos = loop.nanoTime();
            hold(producer);
            timer = loop.schedule(FIRST_GLANCE_NANOS, () -> firstGlance(readyMessages));
        }
    }

    private void hold(Producer producer) {
        latest = producer;
        if (held.add(producer)) {
            loop.send(producer.loop(), producer::hold);
        }
    }

    /** Called, only while throttling, when a message is no longer ready. */
    void left(int readyMessages, long readyBytes) {
        taken++;
        if (readyMessages <= LOW_MESSAGES && readyBytes <= LOW_BYTES) {
            restNanos = FIRST_REST_NANOS;
            release();
        }
    }

    private void firstGlance(int readyAtStart) {
        // A long queue need not drain faster than one at the high watermark.
        int needed = Math.min(readyAtStart, HIGH_MESSAGES) / 8;
        if (taken < needed) {
            giveUp();
        } else {
            glanceLater(needed * GLANCE_NANOS / FIRST_GLANCE_NANOS);
        }
    }

    private void glanceLater(long needed) {
        long takenBefore = taken;
        timer = loop.schedule(GLANCE_NANOS, () -> {
            if (taken - takenBefore < needed) {
                giveUp();
            } else if (loop.nanoTime() - sinceNanos >= LONGEST_NANOS) {
                // Consumers are fast but the backlog is long: release the producers briefly.
                rest(FIRST_REST_NANOS);
            } else {
                glanceLater(needed);
            }
        });
    }

    private void giveUp() {
        rest(restNanos);
        restNanos = Math.min(2 * restNanos, LONGEST_REST_NANOS);
    }

    private void rest(long nanos) {
        resting = true;
        restUntilNanos = loop.nanoTime() + nanos;
        release();
    }

    void release() {
        if (!holding) {
            return;
        }
        holding = false;
        latest = null;
        timer.cancel();
        for (Producer producer : held) {
            loop.send(producer.loop(), producer::release);
        }
        held.clear();
    }
}
