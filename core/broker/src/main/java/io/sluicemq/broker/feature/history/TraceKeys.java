package io.sluicemq.broker.feature.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.value.Binary;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Gives the IDs of a message and those of a search the same form, whatever the protocol. */
final class TraceKeys {
    private static final String TYPED = "ID:AMQP_";
    private static final String BINARY = TYPED + "BINARY:";
    private static final Pattern BASE64 = Pattern.compile("[A-Za-z0-9+/]+={0,2}");
    private static final int MAX_CHARACTERS = 200;

    /** The trace ID's place in a {@code traceparent} header (W3C Trace Context §3.2.2). */
    private static final int TRACE_FROM = 3;

    private static final int TRACE_TO = 35;

    private final byte[][] sorted;

    /** Collects the keys that the IDs of a search can stand for. MQTT's correlation data is binary. */
    TraceKeys(Set<String> ids) {
        this.sorted = ids.stream()
                .flatMap(each -> Stream.of(id(each), traceId(each), each.startsWith("ID:") ? id(each.substring(3)) : "",
                        binary(each.getBytes(UTF_8)), fromBase64(each)))
                .filter(key -> !key.isEmpty()).map(key -> key.getBytes(UTF_8)).sorted(Arrays::compare)
                .toArray(byte[][]::new);
    }

    private static String binary(byte[] bytes) {
        return id(BINARY + HexFormat.of().withUpperCase().formatHex(bytes));
    }

    /** The HTTP API shows a binary ID in Base64. */
    private static String fromBase64(String text) {
        return text.length() % 4 == 0 && BASE64.matcher(text).matches() ? binary(Base64.getDecoder().decode(text)) : "";
    }

    /** Removes the type from a JMS ID (AMQP JMS mapping §3.2.1.1), and replaces the end of a long ID by a hash. */
    static String id(@Nullable Object value) {
        String text = value == null ? "" : value.toString();
        // A binary ID keeps its type, because its hexadecimal digits could equal another message's text.
        String id = text.startsWith(TYPED) && !text.startsWith(BINARY)
                ? text.substring(text.indexOf(':', TYPED.length()) + 1)
                : text;
        return id.length() <= MAX_CHARACTERS
                ? id
                : id.substring(0, MAX_CHARACTERS / 2) + "…" + Long.toHexString(DuplicateId.of(id).low());
    }

    /** Returns the trace ID of a {@code traceparent} header, or an empty text. */
    static String traceId(@Nullable Object header) {
        String text = switch (header) {
            case CharSequence characters -> characters.toString();
            case Binary binary -> new String(binary.bytes(), UTF_8);
            case byte[] bytes -> new String(bytes, UTF_8);
            case null, default -> "";
        };
        return text.length() > TRACE_TO && text.charAt(TRACE_FROM - 1) == '-' && text.charAt(TRACE_TO) == '-'
                ? text.substring(TRACE_FROM, TRACE_TO)
                : "";
    }

    /** A binary search, which unlike a hash reads only the first bytes of most IDs. */
    boolean contains(byte[] bytes, int from, int to) {
        int low = 0;
        int high = sorted.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int order = Arrays.compare(sorted[middle], 0, sorted[middle].length, bytes, from, to);
            if (order == 0) {
                return true;
            } else if (order < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return false;
    }
}
