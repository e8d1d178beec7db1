package io.sluicemq.broker.queue;

import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.queue.SlowConsumer.Measure;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Compares a consumer's lag with the configured thresholds and describes those exceeded. */
record Thresholds(ConsumerRule rule) {

    /** A consumer is catching up if its current rate brings it below the threshold within this many periods. */
    private static final int CATCHES_UP_PERIODS = 10;

    /** Checks the current size and age of an offline subscription. */
    List<String> exceeded(Measure measure) {
        return exceeded(measure, Long.MAX_VALUE, Long.MAX_VALUE, 0);
    }

    /**
     * Returns the thresholds that a consumer exceeded for a whole period and will not meet soon.
     *
     * @param lowMessages its minimum backlog in the period
     * @param pace messages by which the backlog shrinks per period if all consumers match its rate; may be negative
     */
    List<String> exceeded(Measure measure, long lowMessages, long lowBytes, long pace) {
        List<String> exceeded = new ArrayList<>();
        if (isBeyond(rule.maxMessages(), measure.messages(), lowMessages)
                && !catchesUp(measure.messages() - rule.maxMessages(), pace)) {
            exceeded.add("message-count " + measure.messages() + " > " + rule.maxMessages());
        }
        if (isBeyond(rule.maxBytes(), measure.bytes(), lowBytes)
                && !catchesUp(messagesIn(measure, measure.bytes() - rule.maxBytes()), pace)) {
            exceeded.add("depth " + measure.bytes() + " > " + rule.maxBytes() + " bytes");
        }
        if (isBeyond(rule.maxAgeMillis(), measure.oldestMillis(), Long.MAX_VALUE)
                && !catchesUp(measure.messages(), pace)) {
            exceeded.add("message-age " + measure.oldestMillis() + " > " + rule.maxAgeMillis() + " ms");
        }
        return exceeded;
    }

    boolean isBelowRate(long done, long periodNanos) {
        return rule.minPerSecond() != ConsumerRule.NONE
                && done < rule.minPerSecond() * TimeUnit.NANOSECONDS.toMicros(periodNanos)
                        / TimeUnit.SECONDS.toMicros(1);
    }

    String belowRate(Measure measure) {
        return String.format(Locale.ROOT, "rate %.1f < %d per second", measure.perSecond(), rule.minPerSecond());
    }

    private static boolean isBeyond(long threshold, long measured, long lowest) {
        return threshold != ConsumerRule.NONE && measured > threshold && lowest > threshold;
    }

    private static boolean catchesUp(long messages, long pace) {
        return pace > 0 && messages <= CATCHES_UP_PERIODS * pace;
    }

    private static long messagesIn(Measure measure, long bytes) {
        return (long) Math.ceil((double) measure.messages() * bytes / Math.max(1, measure.bytes()));
    }
}
