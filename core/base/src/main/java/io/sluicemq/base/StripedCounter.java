package io.sluicemq.base;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import org.jspecify.annotations.Nullable;

/**
 * A thread-safe counter for frequent events on several event loops. Each loop has a stripe of its own, so an increment
 * needs no atomic instruction, which would wait for the preceding copy of a message to reach the cache.
 */
public final class StripedCounter {

    /** The minimum time that a rate covers, once enough samples exist. */
    public static final long MIN_RATE_WINDOW_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final Stripe[] NONE = {};

    /** The part of the count that one loop increments. */
    public static final class Stripe {
        private static final AtomicLongFieldUpdater<Stripe> VALUE =
                AtomicLongFieldUpdater.newUpdater(Stripe.class, "value");

        private volatile long value;

        private Stripe() {}

        public void increment() {
            add(1);
        }

        public void add(long amount) {
            VALUE.lazySet(this, value + amount);
        }
    }

    private record Sample(long nanos, long sum) {}

    private volatile @Nullable Stripe[] stripes = NONE;
    private @Nullable Sample earlier;
    private @Nullable Sample later;

    /** Returns the stripe that only this loop may use. */
    public Stripe stripeOf(Loop loop) {
        @Nullable Stripe[] known = stripes;
        return loop.index() < known.length && known[loop.index()] instanceof Stripe stripe ? stripe : add(loop.index());
    }

    private synchronized Stripe add(int index) {
        @Nullable Stripe[] copy = Arrays.copyOf(stripes, Math.max(stripes.length, index + 1));
        Stripe stripe = new Stripe();
        copy[index] = stripe;
        stripes = copy;
        return stripe;
    }

    public long sum() {
        long sum = 0;
        for (Stripe stripe : stripes) {
            sum += stripe == null ? 0 : stripe.value;
        }
        return sum;
    }

    /** Returns the increase per second since an earlier call, or 0 for the first call. */
    public synchronized double rate(long nowNanos) {
        long sum = sum();
        if (later == null || nowNanos - later.nanos >= MIN_RATE_WINDOW_NANOS) {
            earlier = later;
            later = new Sample(nowNanos, sum);
        }
        Sample start = earlier == null ? later : earlier;
        return nowNanos - start.nanos <= 0 ? 0 : (sum - start.sum) * 1e9 / (nowNanos - start.nanos);
    }
}
