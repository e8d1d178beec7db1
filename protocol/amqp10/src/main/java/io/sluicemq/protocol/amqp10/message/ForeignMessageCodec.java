package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.value.ValueText;
import io.sluicemq.protocol.common.conversion.CommaSeparatedList;
import io.sluicemq.protocol.common.jms.JmsRules;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Transfers messages to and from other products as plain AMQP 1.0 messages, with the path in an annotation. */
public final class ForeignMessageCodec {

    private static final String PATH = "x-opt-sluice-path";
    private static final byte[] PATH_BYTES = Amqp10MessageParser.ascii(PATH);

    /**
     * The limits of a peer that ends its session or connection if a message exceeds them, which would stop the link.
     *
     * @param onlyUser the only user-id that the peer accepts; empty for none, and null for any
     * @param descriptors whether the value of an annotation may have a descriptor
     * @param allElementTypes whether a list or map in an annotation may hold types that JMS lacks
     */
    public record PeerLimits(@Nullable String onlyUser, boolean descriptors, boolean allElementTypes) {}

    private ForeignMessageCodec() {}

    /**
     * Prepares the encoder for a delivery. Annotations without the prefix {@code x-} are reserved (§3.2.10) and omitted.
     *
     * @param to replaces the message's address (§3.2.4), unless it is null
     */
    public static void encode(
            Delivery delivery, List<String> path, @Nullable String to, PeerLimits limits, long nowMillis,
            Amqp10MessageEncoder encoder) {
        encoder.prepare(delivery, nowMillis).rewriteHead((head, out) -> {
            int annotations = skip(head, 0, MessageSectionCode.HEADER);
            int properties = skip(head, annotations, MessageSectionCode.MESSAGE_ANNOTATIONS);
            out.copy(head, 0, annotations).section(MessageSectionCode.MESSAGE_ANNOTATIONS);
            int map = out.open(Amqp10TypeCode.MAP_32);
            int kept = properties == annotations ? 0 : copyAnnotations(head, annotations, limits, out);
            boolean keepUserId = !(limits.onlyUser() instanceof String user) || hasUserId(head, user);
            out.symbol(PATH).string(CommaSeparatedList.join(path)).close(map, kept + 2);
            int rest = keepUserId && to == null ? properties : skip(head, properties, MessageSectionCode.PROPERTIES);
            if (to != null) {
                writeProperties(head, rest > properties ? EncodedValueReader.end(head, properties + 1) : -1, to,
                        keepUserId, out);
            } else if (rest > properties) {
                Amqp10MessageEncoder.copyPropertiesWithout(
                        MessageSectionCode.USER_ID, head, EncodedValueReader.end(head, properties + 1), out);
            }
            out.copy(head, rest, head.length);
        });
    }

    /** @param original the offset of the message's own properties, or -1 */
    private static void writeProperties(byte[] head, int original, String to, boolean keepUserId,
            Amqp10ValueWriter out) {
        out.section(MessageSectionCode.PROPERTIES);
        int list = out.open(Amqp10TypeCode.LIST_32);
        for (int field = 0; field < MessageSectionCode.PROPERTIES_FIELDS; field++) {
            int at = original < 0 ? -1 : EncodedValueReader.field(head, original, field);
            if (field == MessageSectionCode.TO) {
                out.string(to);
            } else if (at < 0 || (field == MessageSectionCode.USER_ID && !keepUserId)) {
                out.nullValue();
            } else {
                out.copy(head, at, EncodedValueReader.end(head, at));
            }
        }
        out.close(list, MessageSectionCode.PROPERTIES_FIELDS);
    }

    /** Returns the end of the section at {@code at} if it has the given code, and otherwise {@code at}. */
    static int skip(byte[] bytes, int at, int section) {
        return at < bytes.length && EncodedValueReader.section(bytes, at) == section
                ? EncodedValueReader.end(bytes, EncodedValueReader.end(bytes, at + 1))
                : at;
    }

    private static boolean hasUserId(byte[] head, String user) {
        int properties = skip(head, skip(head, 0, MessageSectionCode.HEADER), MessageSectionCode.MESSAGE_ANNOTATIONS);
        int at = skip(head, properties, MessageSectionCode.PROPERTIES) == properties
                ? -1
                : EncodedValueReader.field(head, EncodedValueReader.end(head, properties + 1),
                        MessageSectionCode.USER_ID);
        return at >= 0 && !user.isEmpty() && user.equals(JmsRules.userName(Amqp10ValueDecoder.decode(head, at)));
    }

    /** Returns the number of keys and values that it has written. */
    private static int copyAnnotations(byte[] head, int section, PeerLimits limits, Amqp10ValueWriter out) {
        int map = EncodedValueReader.end(head, section + 1);
        int at = EncodedValueReader.firstItem(head, map);
        int kept = 0;
        for (int left = EncodedValueReader.items(head, map); left > 0; left -= 2) {
            int value = EncodedValueReader.end(head, at);
            int end = EncodedValueReader.end(head, value);
            String key =
                    Amqp10TypeCode.isSymbol(EncodedValueReader.code(head, at)) ? EncodedValueReader.text(head, at) : "";
            // The delay has already elapsed on this broker.
            if (key.startsWith("x-") && !key.equals(PATH)
                    && !EncodedValueReader.isText(head, at, Amqp10MessageParser.DELIVERY_DELAY)) {
                out.copy(head, at, value);
                while (!limits.descriptors() && EncodedValueReader.code(head, value) == Amqp10TypeCode.DESCRIBED) {
                    value = EncodedValueReader.end(head, value + 1);
                }
                int code = EncodedValueReader.code(head, value);
                if (!limits.allElementTypes() && (Amqp10TypeCode.isList(code) || Amqp10TypeCode.isMap(code))) {
                    out.value(withJmsTypes(Amqp10ValueDecoder.decode(head, value)));
                } else {
                    out.copy(head, value, end);
                }
                kept += 2;
            }
            at = end;
        }
        return kept;
    }

    private static @Nullable Object withJmsTypes(@Nullable Object value) {
        return switch (ValueText.simplify(value)) {
            case null -> null;
            case List<?> list -> list.stream().map(ForeignMessageCodec::withJmsTypes).toList();
            case Map<?, ?> map -> {
                Map<String, @Nullable Object> converted = new LinkedHashMap<>();
                map.forEach((key, element) -> converted.put(String.valueOf(ValueText.of(key)), withJmsTypes(element)));
                yield converted;
            }
            case BigDecimal decimal -> decimal.toString();
            case Object other -> other;
        };
    }

    /** Creates the local message. Its path ends with {@code peerNode}, because the peer does not add itself. */
    public static Message decode(
            Amqp10MessageParser parsed, String exchange, String routingKey, String peerNode, long nowMillis) {
        Message message = parsed.withoutDelay().toMessage(exchange, routingKey, null, nowMillis);
        byte[] header = message.header();
        int map = EncodedValueReader.findSection(header, MessageSectionCode.MESSAGE_ANNOTATIONS);
        int at = map < 0 ? -1 : EncodedValueReader.mapValue(header, map, PATH_BYTES);
        if (at < 0 || !Amqp10TypeCode.isString(EncodedValueReader.code(header, at))) {
            return message.forwarded(List.of(peerNode), List.of());
        }
        Stream<String> earlier = CommaSeparatedList.split(EncodedValueReader.text(header, at)).stream()
                .filter(node -> node.getBytes(StandardCharsets.UTF_8).length <= StoredMessageCodec.MAX_NODE_BYTES)
                .limit(StoredMessageCodec.MAX_PATH_NODES - 1);
        return message.forwarded(Stream.concat(earlier, Stream.of(peerNode)).toList(), List.of());
    }
}
