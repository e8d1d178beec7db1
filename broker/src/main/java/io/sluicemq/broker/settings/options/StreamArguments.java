package io.sluicemq.broker.settings.options;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks and parses the arguments with which a stream is declared. */
public final class StreamArguments {
    public static final String MAX_AGE = "x-max-age";
    public static final String MAX_BYTES = "x-max-length-bytes";

    static final String AGE_FORMAT = "a positive number followed by Y, M, D, h, m or s";

    private static final Pattern AGE = Pattern.compile("([0-9]{1,18})([YMDhms])");

    /** These would reorder a stream's messages, remove them other than by retention, or divide them among consumers. */
    private static final List<String> UNSUPPORTED = List.of(
            "x-message-ttl", "x-expires", "x-max-length", "x-overflow", "x-dead-letter-exchange",
            "x-dead-letter-routing-key", "x-dead-letter-strategy", "x-expiry-address", "x-max-priority",
            "x-single-active-consumer", "x-delivery-limit", "x-last-value-key", "x-non-destructive",
            QueueOptions.DEFAULT_LAST_VALUE_KEY, QueueOptions.DEFAULT_NON_DESTRUCTIVE);

    private StreamArguments() {}

    /** Returns whether a queue or consumer argument has a meaning only for streams. */
    public static boolean requiresStream(String argument) {
        return argument.equals(MAX_AGE) || argument.equals("x-initial-cluster-size")
                || argument.startsWith("x-stream-");
    }

    static void check(QueueSpec spec, QpidArguments qpid) throws QueueOptions.InvalidQueueArgumentException {
        ArgumentReader in = qpid.standard();
        if (!spec.durable() || qpid.exclusive() || qpid.autoDelete() || qpid.deletedWithConnection()) {
            throw in.invalid(QueueSpec.TYPE, "a stream must be durable, not exclusive, not auto-delete");
        } else if (qpid.groupHeader() != null) {
            throw in.invalid(QueueSpec.TYPE, "a stream does not support message groups");
        }
        for (String name : UNSUPPORTED) {
            if (in.has(name)) {
                throw in.invalid(name, "a stream does not support this argument");
            }
        }
    }

    static long maxAgeMillis(ArgumentReader in) throws QueueOptions.InvalidQueueArgumentException {
        String text = in.text(MAX_AGE);
        if (text != null && ageMillis(text) == QueueOptions.NONE) {
            throw in.invalid(MAX_AGE, "expected " + AGE_FORMAT + ", got '" + text + "'");
        }
        return text == null ? QueueOptions.NONE : ageMillis(text);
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
