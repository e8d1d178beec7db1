package io.sluicemq.base;

import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import org.jspecify.annotations.Nullable;

/**
 * A thread-safe counter for frequent events on several event loops. Each loop has a stripe of its own, so an increment
 * needs no atomic instruction, which would wait for the preceding copy of a message to reach the cache.
 */
public final class StripedCounter {

    private static final Stripe[] NONE = {};

    /** The part of the count that one loop increments. */
    public static final class Stripe {
        private static final AtomicLongFieldUpdater<Stripe> VALUE =
                AtomicLongFieldUpdater.newUpdater(Stripe.class, "value");

        private volatile long value;

        private Stripe() {}

        public void increment() {
            VALUE.lazySet(this, value + 1);
        }
    }

    private volatile @Nullable Stripe[] stripes = NONE;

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
}
