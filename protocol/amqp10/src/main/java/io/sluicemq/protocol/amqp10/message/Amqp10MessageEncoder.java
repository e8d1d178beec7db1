package io.sluicemq.protocol.amqp10.message;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.WeakArrayCache;
import java.util.Arrays;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a {@link Delivery} as a new header section (§3.2.1) followed by the sender's original bytes. A dead-lettered
 * message also gains its dead-letter events in the message-annotations and loses its absolute-expiry-time, which would make the
 * receiver drop it. Messages from other protocols are converted.
 *
 * <p>The output is a generated {@code prefix} followed by ranges of the stored header and body, which are not copied
 * until written. An instance can be reused once its output is fully written. Not thread-safe.
 */
public final class Amqp10MessageEncoder {

    /** An upper bound for the size of the header section. */
    static final int HEADER_BYTES = 32;

    /** An upper bound for the growth by the offset of a stream. */
    static final int STREAM_OFFSET_BYTES = 40;

    private static final byte[] STREAM_OFFSET = Amqp10MessageParser.ascii(ConsumerSpec.STREAM_OFFSET);
    private static final byte[] EXCHANGE = Amqp10MessageParser.ascii("x-exchange");
    private static final byte[] ROUTING_KEY = Amqp10MessageParser.ascii("x-routing-key");
    private static final long MAX_TTL = 0xFFFF_FFFFL;
    private static final byte[] NO_BYTES = {};
    private static final KeyFilter NOT_DEATHS = (head, key) -> !DeadLetterAnnotations.isDeathKey(head, key);

    /** Describes an array with all sections of a converted message except the header section. */
    private record ConvertedLayout(int priority, int bodyFrom, int length) {}

    private static final WeakArrayCache<Message, ConvertedLayout> CONVERTED = new WeakArrayCache<>();

    private final Amqp10ValueWriter prefix = new Amqp10ValueWriter(HEADER_BYTES);
    private byte[] head = NO_BYTES;
    private int headFrom;
    private int headTo;
    private byte[] body = NO_BYTES;
    private int bodyFrom;
    private int bodyTo;
    private @Nullable ChunkedBody chunks;

    /** Resets this encoder to the given delivery. {@code nowMillis} is the current time in epoch milliseconds. */
    public Amqp10MessageEncoder prepare(Delivery delivery, long nowMillis) {
        return prepare(delivery, nowMillis, false);
    }

    /**
     * Like {@link #prepare(Delivery, long)}.
     *
     * @param withRoute whether to add {@code x-exchange} and {@code x-routing-key}, which a converted message always has
     */
    public Amqp10MessageEncoder prepare(Delivery delivery, long nowMillis, boolean withRoute) {
        Message message = delivery.message();
        clear();
        if (message.format() == Amqp10MessageFormat.INSTANCE) {
            ownFormat(delivery, message, nowMillis);
        } else {
            otherFormat(delivery, message, nowMillis);
        }
        boolean addsRoute = withRoute && message.format() == Amqp10MessageFormat.INSTANCE;
        if (addsRoute || delivery.streamOffset() != Delivery.NO_OFFSET) {
            rewriteHead((sections, out) -> annotate(sections, delivery, addsRoute, out));
        }
        return this;
    }

    /** Replaces an offset or a route that the sender has copied from another delivery. */
    private static void annotate(byte[] sections, Delivery delivery, boolean route, Amqp10ValueWriter out) {
        boolean offset = delivery.streamOffset() != Delivery.NO_OFFSET;
        int annotations = ForeignMessageCodec.skip(sections, 0, MessageSectionCode.HEADER);
        int rest = ForeignMessageCodec.skip(sections, annotations, MessageSectionCode.MESSAGE_ANNOTATIONS);
        int map = out.copy(sections, 0, annotations).section(MessageSectionCode.MESSAGE_ANNOTATIONS)
                .open(Amqp10TypeCode.MAP_32);
        int items = rest == annotations
                ? 0
                : copyEntries(sections, EncodedValueReader.end(sections, annotations + 1),
                        (bytes, key) -> !Amqp10TypeCode.isText(EncodedValueReader.code(bytes, key))
                                || !(EncodedValueReader.isText(bytes, key, STREAM_OFFSET)
                                        ? offset
                                        : route && isRouteKey(bytes, key)),
                        out);
        if (offset) {
            out.symbol(ConsumerSpec.STREAM_OFFSET).value(delivery.streamOffset());
            items += 2;
        }
        if (route) {
            out.symbol("x-exchange").string(delivery.message().exchange());
            out.symbol("x-routing-key").string(delivery.message().routingKey());
            items += 4;
        }
        out.close(map, items);
        out.copy(sections, rest, sections.length);
    }

    private static boolean isRouteKey(byte[] bytes, int key) {
        return EncodedValueReader.isText(bytes, key, EXCHANGE) || EncodedValueReader.isText(bytes, key, ROUTING_KEY);
    }

    /** Returns an upper bound for the growth by the route. A character has at most three bytes in UTF-8. */
    static long routeBytes(Message message) {
        return 40 + 3L * (message.exchange().length() + message.routingKey().length());
    }

    /** Returns the array that holds most of the output: part of the message, or a copy made by its conversion. */
    public byte[] largestArray() {
        byte[] stored = head.length > body.length ? head : body;
        return prefix.length() > stored.length ? prefix.bytes() : stored;
    }

    /** Drops the references to the message, which may be large. */
    public void clear() {
        prefix.clear();
        head = NO_BYTES;
        headFrom = 0;
        headTo = 0;
        body = NO_BYTES;
        bodyFrom = 0;
        bodyTo = 0;
        chunks = null;
    }

    /** Resets this encoder to a message's body. The caller writes everything before it to the result. */
    Amqp10ValueWriter prepareBody(Message message) {
        clear();
        useBodyOf(message);
        return prefix;
    }

    private void useBodyOf(Message message) {
        chunks = message.chunks();
        body = chunks == null ? message.body() : NO_BYTES;
        bodyTo = body.length;
    }

    /** Replaces the prepared bytes that precede the body with what {@code rewriter} writes for them. */
    void rewriteHead(BiConsumer<byte[], Amqp10ValueWriter> rewriter) {
        prefix.copy(head, headFrom, headTo);
        byte[] original = Arrays.copyOf(prefix.bytes(), prefix.length());
        prefix.clear();
        headFrom = headTo;
        rewriter.accept(original, prefix);
    }

    private void otherFormat(Delivery delivery, Message message, long nowMillis) {
        boolean large = message.chunks() == null && message.bodyBytes() >= OutputHold.MIN_BYTES;
        byte[] cached = large ? CONVERTED.get(message) : null;
        if (cached != null) {
            useCached(delivery, cached, nowMillis);
            return;
        }
        PortableMessage portable = message.format().toPortable(message);
        int priority = portable.priority() == null ? -1 : portable.priority();
        boolean typed = portable.body() instanceof PortableMessage.Body.Fields
                || portable.body() instanceof PortableMessage.Body.Elements;
        if (large && typed) {
            useCached(delivery, convertCached(message, portable, priority), nowMillis);
            return;
        }
        header(delivery, priority, nowMillis);
        PortableToAmqp10Converter.writeBeforeBody(prefix, portable, message);
        chunks = message.chunks();
        if (chunks != null) {
            if (portable.body() instanceof PortableMessage.Body.Data) {
                prefix.section(MessageSectionCode.DATA).octet(Amqp10TypeCode.BINARY_32).fourOctets(chunks.length());
            }
            return;
        }
        PortableMessage.Body.Data own = PortableToAmqp10Converter.writeBody(prefix, portable);
        body = own.bytes();
        bodyFrom = own.from();
        bodyTo = own.from() + own.length();
    }

    /** A typed body must be encoded again, so all consumers of a large one share the result. */
    private static byte[] convertCached(Message message, PortableMessage portable, int priority) {
        // The margin usually saves the writer from doubling its array.
        Amqp10ValueWriter out = new Amqp10ValueWriter(message.sizeBytes() + OutputHold.MIN_BYTES / 8);
        PortableToAmqp10Converter.writeBeforeBody(out, portable, message);
        int bodyStart = out.length();
        PortableToAmqp10Converter.writeBody(out, portable);
        return CONVERTED.putIfAbsent(message, out.bytes(), new ConvertedLayout(priority, bodyStart, out.length()));
    }

    private void useCached(Delivery delivery, byte[] sections, long nowMillis) {
        ConvertedLayout layout = CONVERTED.metadataOf(sections);
        header(delivery, layout.priority(), nowMillis);
        head = sections;
        headTo = layout.bodyFrom();
        body = sections;
        bodyFrom = layout.bodyFrom();
        bodyTo = layout.length();
    }

    private void ownFormat(Delivery delivery, Message message, long nowMillis) {
        head = message.header();
        headTo = head.length;
        useBodyOf(message);
        int header = head.length > 0 && EncodedValueReader.section(head, 0) == MessageSectionCode.HEADER
                ? EncodedValueReader.end(head, 1)
                : -1;
        int priorityAt = header < 0 ? -1 : EncodedValueReader.field(head, header, MessageSectionCode.PRIORITY);
        header(delivery, priorityAt < 0 ? -1 : message.priority(), nowMillis);
        headFrom = header < 0 ? 0 : EncodedValueReader.end(head, header);
        if (!message.deaths().isEmpty()) {
            addDeaths(message);
        }
    }

    /** @param priority -1 to omit the field */
    private void header(Delivery delivery, int priority, long nowMillis) {
        long ttl = remainingTtlMillis(delivery, nowMillis);
        // A crash or failover is not counted as a failure, but JMS clients derive JMSRedelivered from this field.
        int count = Math.max(delivery.deliveryCount(), delivery.redelivered() ? 1 : 0);
        int fields = count > 0 ? 5 : 4;
        prefix.section(MessageSectionCode.HEADER).octet(Amqp10TypeCode.LIST_8).octet(0).octet(fields);
        int start = prefix.length();
        prefix.bool(delivery.message().durable());
        if (priority < 0) {
            prefix.nullValue();
        } else {
            prefix.ubyte(priority);
        }
        if (ttl < 0) {
            prefix.nullValue();
        } else {
            // Use a fixed width so that the encoded length does not depend on the current time.
            prefix.octet(Amqp10TypeCode.UINT).fourOctets((int) ttl);
        }
        prefix.bool(!delivery.acquiredBefore() && count == 0);
        if (count > 0) {
            prefix.uint(count);
        }
        prefix.bytes()[start - 2] = (byte) (prefix.length() - start + 1);
    }

    /** Returns -1 if the message has no time to live or the remainder does not fit a uint. */
    private static long remainingTtlMillis(Delivery delivery, long nowMillis) {
        if (delivery.message().ttlMillis() == Message.NO_TTL || delivery.expiresAtMillis() == Delivery.NEVER) {
            return -1;
        }
        long left = Math.max(0, delivery.expiresAtMillis() - nowMillis);
        return left > MAX_TTL ? -1 : left;
    }

    // ---- dead-lettered messages

    private void addDeaths(Message message) {
        int at = headFrom;
        int annotations = -1;
        if (at < headTo && EncodedValueReader.section(head, at) == MessageSectionCode.MESSAGE_ANNOTATIONS) {
            annotations = EncodedValueReader.end(head, at + 1);
            at = EncodedValueReader.end(head, annotations);
        }
        prefix.section(MessageSectionCode.MESSAGE_ANNOTATIONS);
        int map = prefix.open(Amqp10TypeCode.MAP_32);
        int kept = annotations < 0 ? 0 : copyEntries(head, annotations, NOT_DEATHS, prefix);
        prefix.close(map, kept + DeadLetterAnnotations.write(prefix, message.deaths()));
        headFrom = at;
        if (at < headTo && EncodedValueReader.section(head, at) == MessageSectionCode.PROPERTIES) {
            int properties = EncodedValueReader.end(head, at + 1);
            if (EncodedValueReader.field(head, properties, MessageSectionCode.ABSOLUTE_EXPIRY_TIME) >= 0) {
                copyPropertiesWithout(MessageSectionCode.ABSOLUTE_EXPIRY_TIME, head, properties, prefix);
                headFrom = EncodedValueReader.end(head, properties);
            }
        }
    }

    /** Tests the key at an offset. It receives the array as an argument, so that a lambda needs no allocation. */
    interface KeyFilter {
        boolean test(byte[] head, int key);
    }

    /** Copies the entries of a map whose key offsets pass the filter; returns the number of keys plus values. */
    static int copyEntries(byte[] head, int map, KeyFilter keep, Amqp10ValueWriter prefix) {
        int kept = 0;
        int at = EncodedValueReader.firstItem(head, map);
        for (int left = EncodedValueReader.items(head, map); left > 0; left -= 2) {
            int end = EncodedValueReader.end(head, EncodedValueReader.end(head, at));
            if (keep.test(head, at)) {
                prefix.copy(head, at, end);
                kept += 2;
            }
            at = end;
        }
        return kept;
    }

    static void copyPropertiesWithout(int field, byte[] head, int properties, Amqp10ValueWriter prefix) {
        prefix.section(MessageSectionCode.PROPERTIES);
        int list = prefix.open(Amqp10TypeCode.LIST_32);
        int items = EncodedValueReader.items(head, properties);
        int at = EncodedValueReader.firstItem(head, properties);
        for (int i = 0; i < items; i++) {
            int end = EncodedValueReader.end(head, at);
            if (i == field) {
                prefix.nullValue();
            } else {
                prefix.copy(head, at, end);
            }
            at = end;
        }
        prefix.close(list, items);
    }

    // ---- output

    /** Returns the chunks that follow the bytes that {@link #write} supplies, or null. */
    public @Nullable ChunkedBody chunks() {
        return chunks;
    }

    public long length() {
        return heapLength() + (chunks == null ? 0 : chunks.length());
    }

    /** Returns the length without the {@link #chunks}. */
    public long heapLength() {
        return (long) prefix.length() + (headTo - headFrom) + (bodyTo - bodyFrom);
    }

    /** Writes the given range, which must lie within the {@link #heapLength}. */
    public void write(long position, int length, ByteBuf out) {
        long at = position;
        int left = length;
        int written = write(at, prefix.bytes(), 0, prefix.length(), left, out);
        at += written;
        left -= written;
        written = write(at - prefix.length(), head, headFrom, headTo, left, out);
        at += written;
        left -= written;
        left -= write(at - prefix.length() - (headTo - headFrom), body, bodyFrom, bodyTo, left, out);
        if (left != 0) {
            throw new IndexOutOfBoundsException("cannot write " + length + " message bytes from offset " + position);
        }
    }

    private static int write(long position, byte[] part, int from, int to, int max, ByteBuf out) {
        if (position < 0 || position >= to - from) {
            return 0;
        }
        int start = from + (int) position;
        int length = Math.min(to - start, max);
        out.writeBytes(part, start, length);
        return length;
    }
}
