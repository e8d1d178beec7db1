package io.sluicemq.peers;

import static java.util.stream.Collectors.joining;

import com.rabbitmq.client.LongString;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.activemq.artemis.api.core.SimpleString;
import org.apache.qpid.proton.amqp.Binary;
import org.apache.qpid.proton.amqp.Decimal64;
import org.apache.qpid.proton.amqp.DescribedType;
import org.fusesource.hawtbuf.UTF8Buffer;

/**
 * One property or header that a client sends in a message of its own.
 *
 * @param name the field in the client's protocol, or {@link #HEADER} or {@link #ANNOTATION} and a name
 * @param texts the forms in which the value counts as arrived
 */
record ConversionSample(String label, String name, Object value, Predicate<String> texts) {

    static final String HEADER = "header ";
    static final String ANNOTATION = "annotation ";
    static final String FOOTER = "footer ";

    /** Stands for a reply-to that is this topic. */
    static final String REPLY_TOPIC = "answers";

    static final long TIME = 1_700_000_123_000L;
    static final byte[] BYTES = {(byte) 0xFE, 1, (byte) 0xC0, 2};
    static final UUID ID = UUID.fromString("01234567-89ab-4def-8123-456789abcdef");

    private static final long TTL = 36_000_000;

    static ConversionSample field(String name, Object value) {
        return new ConversionSample("`" + name + "`", name, value, formsOf(value));
    }

    /** Returns a text sample for each name. */
    static List<ConversionSample> fields(String... names) {
        return Stream.of(names).map(name -> field(name, name.matches("(?i).*content.type") ? "text/sample" : "sample"))
                .toList();
    }

    static ConversionSample header(String type, Object value) {
        return new ConversionSample("header: " + type, HEADER + "h", value, formsOf(value));
    }

    static ConversionSample named(String name, Object value) {
        return new ConversionSample(markdown(name), name, value, formsOf(value));
    }

    /** The value may arrive as the remaining seconds or milliseconds, or as a time. */
    static ConversionSample timeToLive(String name, LongFunction<Object> fromMillis) {
        long now = System.currentTimeMillis();
        return new ConversionSample("`" + name + "`", name, fromMillis.apply(TTL), text -> text.matches("\\d{1,15}")
                && LongStream.of(Long.parseLong(text), Long.parseLong(text) * 1000, Long.parseLong(text) - now)
                        .anyMatch(millis -> Math.abs(millis - TTL) < TTL / 10));
    }

    static ConversionSample expiryTime(String name) {
        return timeToLive(name, millis -> System.currentTimeMillis() + millis);
    }

    ConversionSample as(String variant) {
        return new ConversionSample(label + ": " + variant, name, value, texts);
    }

    ConversionSample withoutDescriptor() {
        Object bare = value instanceof List<?> list ? list.stream().map(ConversionSample::plain).toList() : value;
        return new ConversionSample(label, name, bare instanceof DescribedType ? plain(bare) : bare, texts);
    }

    ConversionSample arrivesAs(String... forms) {
        return new ConversionSample(label, name, value, texts.or(text -> Stream.of(forms).anyMatch(text::endsWith)));
    }

    /** Describes where the value has arrived, and prefers a field to a header. Empty if the value has disappeared. */
    Optional<String> findIn(Map<String, Object> received) {
        boolean typed = name.equals(HEADER + "h");
        return received.entrySet().stream()
                .filter(each -> texts.test(text(each.getValue())) && (!typed || each.getKey().matches(".*[ .]h")))
                .min(Comparator.comparing((Map.Entry<String, Object> each) -> each.getKey().startsWith(HEADER)
                        || each.getKey().startsWith(ANNOTATION)).thenComparing(Map.Entry::getKey))
                .map(each -> !typed
                        ? markdown(each.getKey())
                        : typeOf(each.getValue())
                                + (each.getKey().equals(name) ? "" : " in " + markdown(each.getKey())));
    }

    private static String markdown(String name) {
        return name.replaceFirst("^(header |annotation |footer |)(.*)", "$1`$2`");
    }

    /** JMS clients see a prefix before an ID or a destination. */
    private static Predicate<String> formsOf(Object value) {
        String expected = text(value);
        return text -> text.equals(expected)
                || (expected.length() > 3 && (text.endsWith(":" + expected) || text.endsWith("/" + expected)))
                || (value instanceof byte[] bytes && text.endsWith(HexFormat.of().withUpperCase().formatHex(bytes)));
    }

    static String text(Object value) {
        return switch (plain(value)) {
            case null -> "null";
            case byte[] bytes -> Base64.getEncoder().encodeToString(bytes);
            case Date time -> Long.toString(time.toInstant().toEpochMilli());
            case List<?> list -> list.stream().map(ConversionSample::json).collect(joining(",", "[", "]"));
            case Map<?, ?> map -> map.entrySet().stream().map(each -> json(each.getKey()) + ":" + json(each.getValue()))
                    .collect(joining(",", "{", "}"));
            case Object other -> other.toString();
        };
    }

    private static String json(Object value) {
        return plain(value) instanceof String text ? '"' + text + '"' : text(value);
    }

    private static String typeOf(Object value) {
        return switch (plain(value)) {
            case null -> "null";
            case String text -> text.matches("[\\[{\"].*") ? "JSON" : text.equals(text(BYTES)) ? "Base64" : "string";
            case byte[] _ -> "binary";
            case Date _ -> "timestamp";
            case BigDecimal _ -> "decimal";
            case List<?> _ -> "list";
            case Map<?, ?> _ -> "map";
            case Object other -> other.getClass().getSimpleName().replace("Unsigned", "u").replace("Integer", "int")
                    .replace("Character", "char").toLowerCase(Locale.ROOT);
        };
    }

    /** Removes the wrappers of the client libraries. */
    private static Object plain(Object value) {
        return switch (value) {
            case LongString _,SimpleString _,UTF8Buffer _ -> value.toString();
            case Binary binary -> Arrays.copyOfRange(binary.getArray(), binary.getArrayOffset(),
                    binary.getArrayOffset() + binary.getLength());
            case DescribedType described -> plain(described.getDescribed());
            case Object[] array -> Arrays.asList(array);
            case Decimal64 decimal -> // a positive number with a short coefficient (IEEE 754 §3.5.2)
                BigDecimal.valueOf(decimal.getBits() & (1L << 53) - 1, 398 - (int) (decimal.getBits() >>> 53));
            case null, default -> value;
        };
    }
}
