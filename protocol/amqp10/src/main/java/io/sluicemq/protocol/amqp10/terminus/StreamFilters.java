package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.protocol.common.jms.PropertyFilter;
import java.util.Arrays;
import java.util.Date;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.DescribedType;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnsignedLong;
import org.jspecify.annotations.Nullable;

/** The source filters with which RabbitMQ's clients read a stream. The property filters also apply to other queues. */
final class StreamFilters {
    /** RabbitMQ's limit. */
    private static final int MAX_FIELDS = 16;

    /** The names of the properties section (§3.2.4), in the order of {@link Property}. */
    private static final List<String> FIELDS =
            List.of("message-id", "user-id", "to", "subject", "reply-to", "correlation-id",
                    "content-type", "content-encoding", "absolute-expiry-time", "creation-time", "group-id",
                    "group-sequence", "reply-to-group-id");

    /** The arguments of the consumer. */
    final Map<String, @Nullable Object> arguments = new HashMap<>(0);

    /** The original entries of these filters. */
    final Map<Symbol, Object> recognized = new LinkedHashMap<>(0);

    private final Map<Property, Object> properties = new EnumMap<>(Property.class);
    private final Map<String, Object> headers = new LinkedHashMap<>(0);

    /**
     * Applies an entry of a filter set, unless it is another kind of filter.
     *
     * @throws IllegalArgumentException if the filter is invalid
     */
    void add(Symbol key, @Nullable Object filter) {
        if (!(filter instanceof DescribedType described) || described.getDescribed() == null) {
            return;
        }
        Object value = described.getDescribed();
        // Some clients name the filter only in its key.
        String name = key != null && key.toString().startsWith("rabbitmq:")
                ? key.toString()
                : nameOf(described.getDescriptor());
        switch (name) {
            case "rabbitmq:stream-offset-spec" -> arguments.put(ConsumerSpec.STREAM_OFFSET, plain(value));
            case "rabbitmq:stream-filter" -> arguments.put(ConsumerSpec.STREAM_FILTER, plain(value));
            case "rabbitmq:stream-match-unfiltered" -> arguments.put(ConsumerSpec.STREAM_MATCH_UNFILTERED, value);
            case "amqp:properties-filter", "0x173" -> addFields(key, value, properties, StreamFilters::property);
            case "amqp:application-properties-filter", "0x174" -> addFields(key, value, headers, field -> field);
            case "amqp:sql-filter", "0x120" -> throw new IllegalArgumentException(
                    "the filter amqp:sql-filter is not supported; use property filters or a JMS selector");
            default -> {
                return;
            }
        }
        recognized.put(key, filter);
    }

    private static String nameOf(@Nullable Object descriptor) {
        return descriptor instanceof UnsignedLong code
                ? "0x" + Long.toHexString(code.longValue())
                : String.valueOf(descriptor);
    }

    private static Property property(String name) {
        if (!FIELDS.contains(name)) {
            throw new IllegalArgumentException("the properties section has no field '" + name + "'");
        }
        return Property.values()[FIELDS.indexOf(name)];
    }

    private static <K> void addFields(Symbol key, Object value, Map<K, Object> out, Function<String, K> names) {
        if (!(value instanceof Map<?, ?> fields) || fields.size() > MAX_FIELDS || !out.isEmpty()) {
            throw new IllegalArgumentException(
                    "filter '" + key + "' needs one map of at most " + MAX_FIELDS + " fields");
        }
        fields.forEach((name, reference) -> {
            switch (reference) {
                case null -> { /* matches every message */ }
                case Binary binary ->
                    out.put(names.apply(String.valueOf(name)), new io.sluicemq.api.value.Binary(binary.asByteArray()));
                case String _,Symbol _,UUID _,Character _ ->
                    out.put(names.apply(String.valueOf(name)), reference.toString());
                case Boolean _,Number _ -> out.put(names.apply(String.valueOf(name)), reference);
                default ->
                    throw new IllegalArgumentException("filter '" + key + "' needs a simple value for '" + name + "'");
            }
        });
    }

    private static @Nullable Object plain(@Nullable Object value) {
        return switch (value) {
            case Symbol symbol -> symbol.toString();
            case Date time -> time.toInstant();
            case UnsignedLong number -> number.longValue() < 0 ? Long.MAX_VALUE : number.longValue();
            case Object[] array -> plain(Arrays.asList(array));
            case List<?> list -> list.stream().map(StreamFilters::plain).toList();
            case null, default -> value;
        };
    }

    /** Returns the conjunction of the property filters and a selector; null if there is neither. */
    @Nullable
    MessageFilter and(@Nullable MessageFilter selector) {
        return properties.isEmpty() && headers.isEmpty() ? selector : new PropertyFilter(properties, headers, selector);
    }
}
