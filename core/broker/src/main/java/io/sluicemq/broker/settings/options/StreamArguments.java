package io.sluicemq.broker.settings.options;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The arguments of a stream's retention. The offsets of its consumers have the same syntax for ages. */
public final class StreamArguments {
    public static final String MAX_AGE = "x-max-age";
    public static final String SEGMENT_BYTES = "x-stream-max-segment-size-bytes";

    /** RabbitMQ's default. */
    private static final long DEFAULT_SEGMENT_BYTES = 500_000_000;

    private static final Pattern AGE = Pattern.compile("([0-9]{1,18})([YMDhms])");

    private StreamArguments() {}

    /** Returns the size of the messages that a stream keeps beyond its limits of age and size. */
    static long segmentBytes(Map<String, @Nullable Object> arguments) {
        return arguments.get(SEGMENT_BYTES) instanceof Number bytes
                ? Math.max(0, bytes.longValue())
                : DEFAULT_SEGMENT_BYTES;
    }

    /** Parses an age such as {@code 7D}, or returns {@link QueueOptions#NONE}. A month has 30 days, and a year 365. */
    public static long ageMillis(String text) {
        Matcher age = AGE.matcher(text);
        long count = age.matches() ? Long.parseLong(age.group(1)) : 0;
        if (count == 0) {
            return QueueOptions.NONE;
        }
        long unitMillis = switch (age.group(2)) {
            case "Y" -> TimeUnit.DAYS.toMillis(365);
            case "M" -> TimeUnit.DAYS.toMillis(30);
            case "D" -> TimeUnit.DAYS.toMillis(1);
            case "h" -> TimeUnit.HOURS.toMillis(1);
            case "m" -> TimeUnit.MINUTES.toMillis(1);
            default -> TimeUnit.SECONDS.toMillis(1);
        };
        return Math.min(count, ArgumentReader.MAX_MILLIS / unitMillis) * unitMillis;
    }
}
