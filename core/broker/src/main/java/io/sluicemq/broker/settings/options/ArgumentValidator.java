package io.sluicemq.broker.settings.options;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Kind;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import io.sluicemq.broker.settings.options.QueueOptions.InvalidQueueArgumentException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Checks arguments against the {@link CompatibilityTable} and the {@link Conventions} of the other brokers. Unknown
 * arguments are accepted, because applications use them as labels. Only requests are checked, so stored definitions
 * always load.
 */
public enum ArgumentValidator {
    QUEUE(Kind.QUEUE_ARGUMENT, Conventions.Kind.QUEUE),
    EXCHANGE(Kind.EXCHANGE_ARGUMENT, Conventions.Kind.EXCHANGE),
    BINDING(Kind.BINDING_ARGUMENT, Conventions.Kind.BINDING),
    CONSUMER(Kind.CONSUMER_ARGUMENT, Conventions.Kind.CONSUMER);

    private static final String CONSUMER_TIMEOUT = "x-consumer-timeout";
    private static final String UNSUPPORTED = "this argument is not supported";

    private final Kind kind;
    private final Conventions.Kind names;

    ArgumentValidator(Kind kind, Conventions.Kind names) {
        this.kind = kind;
        this.names = names;
    }

    /**
     * Returns the error for the first invalid argument of an exchange or a binding, or null.
     *
     * @param exchange for a binding, its source
     */
    public @Nullable BrokerError check(String exchange, String virtualHost, Map<String, @Nullable Object> arguments) {
        return check(Target.EXCHANGE, exchange, virtualHost, arguments);
    }

    /** Returns the error for the first invalid argument of a queue or one of its consumers, or null. */
    public @Nullable BrokerError check(QueueSpec queue, String virtualHost, Map<String, @Nullable Object> arguments) {
        return check(Target.ofQueueType(queue.type()), queue.name(), virtualHost, arguments);
    }

    /** Checks the declaration of a queue, with the aliases of Qpid translated. */
    public static void checkDeclaration(QueueSpec queue, String virtualHost) throws InvalidQueueArgumentException {
        if (queue.arguments().isEmpty()) {
            return;
        }
        Map<String, @Nullable Object> arguments = QueueOptions.standardArguments(queue, virtualHost).values();
        if (QUEUE.check(queue, virtualHost, arguments) instanceof BrokerError error) {
            throw new InvalidQueueArgumentException(error);
        }
    }

    private @Nullable BrokerError check(
            Target target, String resource, String virtualHost, Map<String, @Nullable Object> arguments) {
        for (Map.Entry<String, @Nullable Object> each : arguments.entrySet()) {
            if (each.getValue() instanceof Object value
                    && problem(target, each.getKey(), value) instanceof String reason) {
                return new BrokerError.InvalidArgument(
                        target == Target.EXCHANGE ? BrokerError.Kind.EXCHANGE : BrokerError.Kind.QUEUE,
                        resource, virtualHost, each.getKey(), reason);
            }
        }
        return null;
    }

    private @Nullable String problem(Target target, String name, Object value) {
        if (!(CompatibilityTable.find(kind, name, target) instanceof CompatibilityEntry entry)) {
            return Conventions.refusal(names, name) != null && isEnabled(value) ? UNSUPPORTED : null;
        } else if (!entry.isRefused()) {
            return valueProblem(entry, value);
        } else if (entry.peerAccepts() && !isEnabled(value)) {
            return null;
        } else if (CompatibilityTable.named(kind, name).stream().allMatch(CompatibilityEntry::isRefused)) {
            return entry.note().isEmpty() ? UNSUPPORTED : UNSUPPORTED + ". " + entry.note();
        }
        return UNSUPPORTED + " by a " + target.label() + " queue";
    }

    /** Returns why a value is not among those of an entry, or null if it is valid. */
    public static @Nullable String valueProblem(CompatibilityEntry entry, Object value) {
        try {
            new ArgumentReader("", "", Map.of(entry.name(), value)).check(entry.name(), entry.values());
            return null;
        } catch (InvalidQueueArgumentException e) {
            return ((BrokerError.InvalidArgument) e.error()).reason();
        }
    }

    /** Qpid JMS sends an empty selector when there is none. */
    private static boolean isEnabled(@Nullable Object value) {
        return value != null
                && !Boolean.FALSE.equals(value)
                && !(value instanceof CharSequence text && text.toString().isBlank());
    }

    /** Returns {@code x-consumer-timeout}, or 0 if it is absent or invalid. */
    public static long consumerTimeoutMillis(Map<String, @Nullable Object> arguments) {
        return arguments.get(CONSUMER_TIMEOUT) instanceof Number number
                && !(number instanceof Double || number instanceof Float)
                && number.longValue() > 0
                        ? Math.min(number.longValue(), ArgumentReader.MAX_MILLIS)
                        : 0;
    }
}
