package io.sluicemq.protocol.common.jms;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.UnsignedInteger;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The rules for JMS fields that the protocols carry in application headers. */
public final class JmsRules {

    public static final String GROUP_ID = "JMSXGroupID";
    public static final String GROUP_SEQUENCE = "JMSXGroupSeq";
    public static final String USER_ID = "JMSXUserID";

    /** The property from which Artemis clients read {@link #USER_ID}. */
    public static final String VALIDATED_USER = "_AMQ_VALIDATED_USER";

    /** The header that carries a user ID which does not fit the field of AMQP 0-9-1 or 0-10. */
    public static final String LONG_USER_ID = "x-user-id";

    /** The header in which Qpid JMS 0-x sends the delivery time. */
    public static final String QPID_DELIVERY_TIME = "x-qpid-not-valid-before";

    /** The headers that some consumer takes for the user ID. */
    public static final List<String> USER_ID_HEADERS = List.of(USER_ID, VALIDATED_USER, LONG_USER_ID);

    private static final long MAX_UINT = 0xFFFF_FFFFL;

    private JmsRules() {}

    /**
     * Removes the headers that name another user as the sender, and returns the map. Core and OpenWire clients resend
     * these headers when an application forwards a message, so rejecting the message would break that application.
     */
    public static Map<String, @Nullable Object> removeOtherUsers(
            Map<String, @Nullable Object> headers, UserPrincipal user) {
        for (String name : USER_ID_HEADERS) {
            if (!(headers.get(name) instanceof String claimed && user.maySendAs(claimed))) {
                headers.remove(name);
            }
        }
        return headers;
    }

    /** Converts a user name to {@link Property#USER_ID}; null unless it is a string. */
    public static @Nullable Binary userId(@Nullable Object name) {
        return name instanceof String text ? new Binary(text.getBytes(UTF_8)) : null;
    }

    /** Returns {@link Property#USER_ID} as text, or null. */
    public static @Nullable String userName(@Nullable Object userId) {
        return userId instanceof Binary binary ? new String(binary.bytes(), UTF_8) : null;
    }

    /** Converts a header to {@link Property#GROUP_SEQUENCE}, or returns null. An int is read as unsigned. */
    public static UnsignedInteger.@Nullable OfInt groupSequence(@Nullable Object value) {
        long number = switch (value) {
            case Integer signed -> Integer.toUnsignedLong(signed);
            case Long signed -> signed;
            case UnsignedInteger unsigned -> unsigned.value();
            case null, default -> -1;
        };
        return number >= 0 && number <= MAX_UINT ? new UnsignedInteger.OfInt(number) : null;
    }

    /** Removes the group headers that have become standard properties. */
    public static void removeGroupHeaders(Map<String, @Nullable Object> headers, Map<Property, Object> properties) {
        if (properties.containsKey(Property.GROUP_ID)) {
            headers.remove(GROUP_ID);
        }
        if (properties.containsKey(Property.GROUP_SEQUENCE)) {
            headers.remove(GROUP_SEQUENCE);
        }
    }

    /** Removes each named header that holds text, and uses it for its standard property if that is absent. */
    public static void moveToProperties(
            Map<Property, String> names, Map<String, @Nullable Object> headers, Map<Property, Object> properties) {
        names.forEach((property, name) -> {
            if (headers.get(name) instanceof String text) {
                headers.remove(name);
                properties.putIfAbsent(property, text);
            }
        });
    }

    /** Converts epoch milliseconds to a time property; null for 0, which JMS uses for an absent time. */
    public static @Nullable Instant time(long epochMillis) {
        return epochMillis > 0 ? Instant.ofEpochMilli(epochMillis) : null;
    }

    /** The inverse of {@link #time}. */
    public static long epochMillis(@Nullable Object time) {
        return time instanceof Instant instant ? instant.toEpochMilli() : 0;
    }

    /** Returns the {@link Message#notBeforeMillis} for a header in epoch milliseconds; 0 unless it is in the future. */
    public static long deliverAt(@Nullable Object time, long nowMillis) {
        return time instanceof Number millis && millis.longValue() > nowMillis ? millis.longValue() : 0;
    }
}
