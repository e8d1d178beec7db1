package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.api.admin.AddressView.ConsumerLag;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Compares a consumer's lag with the configured thresholds and describes those exceeded. */
record SlowConsumerThresholds(SlowConsumerSettings settings) {

    /** A consumer is catching up if its current rate brings it below the threshold within this many periods. */
    private static final int CATCH_UP_PERIODS = 10;

    /** Checks the current size and age of an offline subscription. */
    List<String> exceeded(ConsumerLag lag) {
        return exceeded(lag, Long.MAX_VALUE, Long.MAX_VALUE, 0);
    }

    /**
     * Returns the thresholds that a consumer exceeded for a whole period and will not meet soon.
     *
     * @param minMessages its minimum backlog in the period
     * @param netDrain messages by which the backlog shrinks per period if all consumers match its rate; may be negative
     */
    List<String> exceeded(ConsumerLag lag, long minMessages, long minBytes, long netDrain) {
        List<String> exceeded = new ArrayList<>();
        if (exceeds(settings.maxMessages(), lag.messages(), minMessages)
                && !catchesUp(lag.messages() - settings.maxMessages(), netDrain)) {
            exceeded.add("message-count " + lag.messages() + " > " + settings.maxMessages());
        }
        if (exceeds(settings.maxBytes(), lag.bytes(), minBytes)
                && !catchesUp(messagesIn(lag, lag.bytes() - settings.maxBytes()), netDrain)) {
            exceeded.add("depth " + lag.bytes() + " > " + settings.maxBytes() + " bytes");
        }
        if (exceeds(settings.maxAgeMillis(), lag.oldestMillis(), Long.MAX_VALUE)
                && !catchesUp(lag.messages(), netDrain)) {
            exceeded.add("message-age " + lag.oldestMillis() + " > " + settings.maxAgeMillis() + " ms");
        }
        return exceeded;
    }

    boolean isBelowRate(long processed, long periodNanos) {
        return settings.minPerSecond() != SlowConsumerSettings.NONE
                && processed < settings.minPerSecond() * TimeUnit.NANOSECONDS.toMicros(periodNanos)
                        / TimeUnit.SECONDS.toMicros(1);
    }

    String describeRate(ConsumerLag lag) {
        return String.format(Locale.ROOT, "rate %.1f < %d per second", lag.perSecond(), settings.minPerSecond());
    }

    private static boolean exceeds(long threshold, long measured, long lowest) {
        return threshold != SlowConsumerSettings.NONE && measured > threshold && lowest > threshold;
    }

    private static boolean catchesUp(long messages, long netDrain) {
        return netDrain > 0 && messages <= CATCH_UP_PERIODS * netDrain;
    }

    private static long messagesIn(ConsumerLag lag, long bytes) {
        return (long) Math.ceil((double) lag.messages() * bytes / Math.max(1, lag.bytes()));
    }
}
