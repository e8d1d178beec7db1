package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.Message;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * Validates an incoming message and locates its sections (part 3 §3.2) without allocating. The instance is reused:
 * results are valid until the next {@link #read} or until the input array changes. Not thread-safe.
 *
 * <p>Validation covers section order and count, value encoding at every depth, and the field types of the header and
 * properties. A message without a body is accepted and forwarded unchanged.
 */
public final class IncomingMessage {

    /** Returned by the time accessors when the field is absent. */
    public static final long NONE = -1;

    /** The priority of a message that specifies none (§3.2.1). */
    public static final int DEFAULT_PRIORITY = 4;

    static final byte[] DELIVERY_TIME = ascii("x-opt-delivery-time");
    static final byte[] DELIVERY_DELAY = ascii("x-opt-delivery-delay");
    /** RabbitMQ's annotation for additional routing keys. */
    static final byte[] CC = ascii("x-cc");

    /** The JMS annotation for the destination type of {@code to}. */
    static final byte[] JMS_DESTINATION = ascii("x-opt-jms-dest");

    private static final byte[] NO_BYTES = {};

    private final ValueCheck check = new ValueCheck();
    private final int[] properties = new int[Section.PROPERTIES_FIELDS];
    private byte[] bytes = NO_BYTES;
    private int from;
    private int to;
    private int deliveryAnnotationsFrom;
    private int deliveryAnnotationsTo;
    private int bodyFrom;
    private boolean hasBody;
    /** The body, if it is already in a separate array; otherwise null. */
    private byte[] ownBody;
    private boolean durable;
    private int priority;
    private long ttlMillis;
    private long deliveryCount;
    private int deliveryTimeAt;
    private int deliveryDelayAt;
    private int ccAt;
    private int destinationAt;

    static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    /**
     * Parses the message in the given range.
     *
     * @throws MessageFault if it is malformed; the accessors are then undefined
     */
    public IncomingMessage read(byte[] message, int offset, int length) throws MessageFault {
        begin(message, offset, offset + length);
        scan(0);
        return this;
    }

    /** Parses a message whose body and footer are in a separate array, and takes ownership of that array. */
    IncomingMessage read(byte[] head, int headLength, byte[] body, int bodyLength) throws MessageFault {
        begin(body, 0, bodyLength);
        scan(Section.APPLICATION_PROPERTIES);
        boolean withBody = hasBody;
        begin(head, 0, headLength);
        scan(0);
        hasBody |= withBody;
        if (bodyLength > 0) {
            ownBody = body.length == bodyLength ? body : Arrays.copyOf(body, bodyLength);
        }
        return this;
    }

    /** Drops the references to the input, which may be large. */
    public void clear() {
        begin(NO_BYTES, 0, 0);
    }

    private void begin(byte[] message, int start, int end) {
        bytes = message;
        from = start;
        to = end;
        deliveryAnnotationsFrom = from;
        deliveryAnnotationsTo = from;
        bodyFrom = to;
        hasBody = false;
        ownBody = null;
        durable = false;
        priority = DEFAULT_PRIORITY;
        ttlMillis = NONE;
        deliveryCount = 0;
        deliveryTimeAt = -1;
        deliveryDelayAt = -1;
        ccAt = -1;
        destinationAt = -1;
        Arrays.fill(properties, -1);
        check.begin(bytes, to);
    }

    /** @param before the code of the preceding section, or 0 */
    private void scan(int before) throws MessageFault {
        int at = from;
        int last = before;
        while (at < to) {
            int section = check.section(at);
            checkOrder(last, section);
            if (section >= Section.DATA && bodyFrom == to) {
                bodyFrom = at;
                hasBody = Section.isBody(section);
            }
            int end = sectionEnd(section, check.sectionValue(at));
            if (section == Section.DELIVERY_ANNOTATIONS) {
                deliveryAnnotationsFrom = at;
                deliveryAnnotationsTo = end;
            }
            at = end;
            last = section;
        }
    }

    /** §3.2: sections are ordered, only data and amqp-sequence may repeat, and body types cannot be mixed. */
    private static void checkOrder(int last, int section) throws MessageFault {
        boolean another = section == last && (section == Section.DATA || section == Section.AMQP_SEQUENCE);
        if (section <= last && !another) {
            throw new MessageFault("message section " + Section.name(section) + " must not follow " + Section.name(last));
        }
        if (!another && Section.isBody(section) && Section.isBody(last)) {
            throw new MessageFault("message body has both " + Section.name(last) + " and " + Section.name(section));
        }
    }

    private int sectionEnd(int section, int value) throws MessageFault {
        return switch (section) {
            case Section.HEADER -> header(value);
            case Section.PROPERTIES -> properties(value);
            case Section.DELIVERY_ANNOTATIONS, Section.MESSAGE_ANNOTATIONS, Section.FOOTER ->
                annotations(section, value);
            case Section.APPLICATION_PROPERTIES -> applicationProperties(value);
            case Section.DATA -> check.binaryEnd(value);
            case Section.AMQP_SEQUENCE -> check.listEnd(value);
            case Section.AMQP_VALUE -> check.end(value);
            default -> throw new IllegalArgumentException("unknown message section code");
        };
    }

    private int header(int list) throws MessageFault {
        int end = check.outerEnd(list, false);
        int items = Encoded.items(bytes, list);
        if (items > Section.HEADER_FIELDS) {
            throw new MessageFault("message header has too many fields: " + items);
        }
        int at = Encoded.firstItem(bytes, list);
        for (int i = 0; i < items; i++) {
            int next = check.itemEnd(at, end);
            int code = Encoded.code(bytes, at);
            if (code != TypeCode.NULL) {
                headerField(i, code, at);
            }
            at = next;
        }
        check.filled(at, end);
        return end;
    }

    private void headerField(int field, int code, int at) throws MessageFault {
        boolean right = switch (field) {
            case Section.DURABLE, Section.FIRST_ACQUIRER -> TypeCode.isBoolean(code);
            case Section.PRIORITY -> code == TypeCode.UBYTE;
            default -> TypeCode.isUint(code);
        };
        if (!right) {
            throw wrongType("header", field);
        }
        switch (field) {
            case Section.DURABLE -> durable = Encoded.bool(bytes, at);
            case Section.PRIORITY -> priority = (int) Encoded.integer(bytes, at);
            case Section.TTL -> ttlMillis = Encoded.integer(bytes, at);
            case Section.DELIVERY_COUNT -> deliveryCount = Encoded.integer(bytes, at);
            default -> { /* the broker sets first-acquirer itself */ }
        }
    }

    private static MessageFault wrongType(String section, int field) {
        return new MessageFault("field " + (field + 1) + " of the message " + section + " has the wrong type");
    }

    private int properties(int list) throws MessageFault {
        int end = check.outerEnd(list, false);
        int items = Encoded.items(bytes, list);
        if (items > Section.PROPERTIES_FIELDS) {
            throw new MessageFault("message properties have too many fields: " + items);
        }
        int at = Encoded.firstItem(bytes, list);
        for (int i = 0; i < items; i++) {
            int next = check.itemEnd(at, end);
            int code = Encoded.code(bytes, at);
            if (code != TypeCode.NULL) {
                if (!fitsProperty(i, code)) {
                    throw wrongType("properties", i);
                }
                properties[i] = at;
            }
            at = next;
        }
        check.filled(at, end);
        return end;
    }

    private static boolean fitsProperty(int field, int code) {
        return switch (field) {
            case Section.MESSAGE_ID, Section.CORRELATION_ID ->
                TypeCode.isString(code) || TypeCode.isUlong(code) || code == TypeCode.UUID || TypeCode.isBinary(code);
            case Section.USER_ID -> TypeCode.isBinary(code);
            case Section.CONTENT_TYPE, Section.CONTENT_ENCODING -> TypeCode.isSymbol(code);
            case Section.ABSOLUTE_EXPIRY_TIME, Section.CREATION_TIME -> code == TypeCode.TIMESTAMP;
            case Section.GROUP_SEQUENCE -> TypeCode.isUint(code);
            default -> TypeCode.isString(code);
        };
    }

    /** Annotation and footer keys must be symbols or reserved ulongs (§3.2.10). */
    private int annotations(int section, int map) throws MessageFault {
        int end = check.outerEnd(map, true);
        int at = Encoded.firstItem(bytes, map);
        for (int left = Encoded.items(bytes, map); left > 0; left -= 2) {
            int value = check.itemEnd(at, end);
            int code = Encoded.code(bytes, at);
            if (!TypeCode.isSymbol(code) && !TypeCode.isUlong(code)) {
                throw new MessageFault("key in " + Section.name(section) + " is not a symbol");
            }
            int next = check.itemEnd(value, end);
            if (section == Section.MESSAGE_ANNOTATIONS && TypeCode.isSymbol(code) && !Encoded.isNull(bytes, value)) {
                annotation(at, value);
            }
            at = next;
        }
        check.filled(at, end);
        return end;
    }

    private void annotation(int key, int value) throws MessageFault {
        if (Encoded.isText(bytes, key, DELIVERY_TIME)) {
            deliveryTimeAt = integerAt(value, "x-opt-delivery-time");
        } else if (Encoded.isText(bytes, key, DELIVERY_DELAY)) {
            deliveryDelayAt = integerAt(value, "x-opt-delivery-delay");
        } else if (Encoded.isText(bytes, key, JMS_DESTINATION)) {
            destinationAt = value;
        } else if (Encoded.isText(bytes, key, CC)) {
            if (!Texts.isAt(bytes, value)) {
                throw new MessageFault("the annotation x-cc is not a list of strings");
            }
            ccAt = value;
        }
    }

    private int integerAt(int value, String annotation) throws MessageFault {
        if (!Encoded.isInteger(bytes, value)) {
            throw new MessageFault("the annotation " + annotation + " is not a number of milliseconds");
        }
        return value;
    }

    private int applicationProperties(int map) throws MessageFault {
        int end = check.outerEnd(map, true);
        int at = Encoded.firstItem(bytes, map);
        for (int left = Encoded.items(bytes, map); left > 0; left -= 2) {
            int value = check.itemEnd(at, end);
            if (!TypeCode.isString(Encoded.code(bytes, at))) {
                throw new MessageFault("key in application-properties is not a string");
            }
            at = check.itemEnd(value, end);
        }
        check.filled(at, end);
        return end;
    }

    // ---- fields

    /** Returns the durable flag, which defaults to false. */
    public boolean durable() {
        return durable;
    }

    /** Returns the priority, from 0 to 255, or {@link #DEFAULT_PRIORITY} if absent. */
    public int priority() {
        return priority;
    }

    /** Returns the time to live, at most 2^32 - 1, or {@link #NONE}. */
    public long ttlMillis() {
        return ttlMillis;
    }

    /** Returns the number of earlier failed deliveries reported by the sender. */
    public long deliveryCount() {
        return deliveryCount;
    }

    /** Returns the scheduled delivery time in epoch milliseconds, or {@link #NONE}. */
    public long deliveryTimeMillis() {
        return deliveryTimeAt < 0 ? NONE : Math.max(0, Encoded.integer(bytes, deliveryTimeAt));
    }

    /** Returns the delivery delay, or {@link #NONE}. */
    public long deliveryDelayMillis() {
        return deliveryDelayAt < 0 ? NONE : Math.max(0, Encoded.integer(bytes, deliveryDelayAt));
    }

    /** Returns the expiry time in epoch milliseconds, or {@link #NONE}. */
    public long absoluteExpiryMillis() {
        int at = properties[Section.ABSOLUTE_EXPIRY_TIME];
        return at < 0 ? NONE : Math.max(0, Encoded.integer(bytes, at));
    }

    /** Returns the destination address, or null. */
    public String to() {
        return text(Section.TO);
    }

    /** Returns the subject, or null. On a link to an exchange it is the routing key. */
    public String subject() {
        return text(Section.SUBJECT);
    }

    /** Returns the reply address, or null. */
    public String replyTo() {
        return text(Section.REPLY_TO);
    }

    /** Returns the message group, or null. */
    public String groupId() {
        return text(Section.GROUP_ID);
    }

    /** Returns the unverified user-id, or null. */
    public byte[] userId() {
        int at = properties[Section.USER_ID];
        return at < 0 ? null : Encoded.octets(bytes, at);
    }

    private String text(int field) {
        int at = properties[field];
        return at < 0 ? null : Encoded.text(bytes, at);
    }

    /** Returns the additional routing keys from {@code x-cc}. */
    public List<String> extraKeys() {
        return ccAt < 0 ? List.of() : Texts.at(bytes, ccAt);
    }

    /** Returns the destination type from {@code x-opt-jms-dest}, or null. */
    public Byte jmsDestination() {
        if (destinationAt < 0 || !Encoded.isInteger(bytes, destinationAt)) {
            return null;
        }
        return (byte) Encoded.integer(bytes, destinationAt);
    }

    public int sizeBytes() {
        return to - from + (ownBody == null ? 0 : ownBody.length);
    }

    /** Returns a copy that stays valid after the input array is reused. */
    public IncomingMessage copy() throws MessageFault {
        byte[] own = Arrays.copyOfRange(bytes, from, to);
        return ownBody == null
                ? new IncomingMessage().read(own, 0, own.length)
                : new IncomingMessage().read(own, own.length, ownBody, ownBody.length);
    }

    /** Returns whether the message has only a body and an optional footer. */
    boolean bodyOnly() {
        return bodyFrom == from && hasBody();
    }

    public boolean hasBody() {
        return hasBody;
    }

    // ---- conversion

    /**
     * Creates the broker message. All sections are preserved except delivery-annotations, which apply to one hop
     * (§3.2.2). The message expires at the earlier of its ttl and absolute-expiry-time.
     *
     * @param publisher the publishing broker session
     * @param nowMillis the current time in epoch milliseconds
     */
    public Message toMessage(String exchange, String routingKey, Object publisher, long nowMillis) {
        byte[] body = ownBody == null ? Arrays.copyOfRange(bytes, bodyFrom, to) : ownBody;
        Message message = new Message(
                Amqp10Format.INSTANCE,
                exchange,
                routingKey,
                extraKeys(),
                header(),
                body,
                durable,
                priority,
                timeToLive(nowMillis),
                publisher);
        if (deliveryTimeAt >= 0) {
            message.notBefore(deliveryTimeMillis());
        } else if (deliveryDelayAt >= 0 && deliveryDelayMillis() > 0) {
            message.notBefore(later(nowMillis, deliveryDelayMillis()));
        }
        if (properties[Section.GROUP_ID] >= 0) {
            message.group(groupId());
        }
        return message;
    }

    private byte[] header() {
        int first = deliveryAnnotationsFrom - from;
        int second = bodyFrom - deliveryAnnotationsTo;
        byte[] header = new byte[first + second];
        System.arraycopy(bytes, from, header, 0, first);
        System.arraycopy(bytes, deliveryAnnotationsTo, header, first, second);
        return header;
    }

    private long timeToLive(long nowMillis) {
        int at = properties[Section.ABSOLUTE_EXPIRY_TIME];
        if (at < 0) {
            return ttlMillis == NONE ? Message.NO_TTL : ttlMillis;
        }
        long left = Math.max(0, absoluteExpiryMillis() - nowMillis);
        return ttlMillis == NONE ? left : Math.min(left, ttlMillis);
    }

    private static long later(long nowMillis, long delayMillis) {
        long time = nowMillis + delayMillis;
        return time < 0 ? Long.MAX_VALUE : time;
    }
}
