package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import io.sluicemq.protocol.common.jms.JmsRules;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The values the broker needs from message properties, parsed once for consecutive messages with equal properties.
 *
 * @param properties the properties as received
 * @param header the property bytes to forward, without the BCC header
 * @param ttlMillis the time-to-live or {@link Message#NO_TTL}; unused if {@code expiresAtMillis} is set
 * @param expiresAtMillis the absolute expiry time in epoch milliseconds, or 0
 * @param directReplyTo whether reply-to names the direct reply-to pseudo-queue
 * @param group the message group, or null
 * @param notBeforeMillis the delivery time in epoch milliseconds, or 0
 * @param duplicateId the ID for duplicate detection, or null
 * @param error the reason to reject the message, or null if the properties are valid
 */
record PublishMetadata(
        BasicProperties properties,
        byte[] header,
        long ttlMillis,
        long expiresAtMillis,
        List<String> ccKeys,
        List<String> bccKeys,
        boolean directReplyTo,
        @Nullable String group,
        long notBeforeMillis,
        @Nullable DuplicateId duplicateId,
        @Nullable String error) {

    /** Values from here on are timestamps (2001-09-09) rather than a time-to-live (31 years). */
    private static final long MIN_EPOCH_MILLIS = 1_000_000_000_000L;

    private static final int MAX_EXPIRATION_DIGITS = 18;
    private static final String BCC = "BCC";

    /**
     * @param user the publisher, which the user-id property must match; null if a linked broker has checked it
     * @param qpidJms whether the client is Qpid JMS, which sends the expiration as an absolute time
     */
    static PublishMetadata of(BasicProperties properties, @Nullable UserPrincipal user, boolean qpidJms) {
        try {
            return read(properties, user, qpidJms);
        } catch (InvalidPropertyException e) {
            return new PublishMetadata(
                    properties, properties.bytes(), 0, 0, List.of(), List.of(), false, null, 0, null,
                    e.getMessage());
        }
    }

    private static PublishMetadata read(BasicProperties properties, @Nullable UserPrincipal user, boolean qpidJms) {
        BasicProperties forwarded = properties;
        if (user != null && properties.userId() instanceof String claimed && !user.maySendAs(claimed)) {
            if (!qpidJms || !user.hasAssignedName()) {
                throw new InvalidPropertyException(
                        "user_id property set to '" + claimed + "' but authenticated user was '" + user.name() + "'");
            }
            // Qpid JMS sends the user of its URL, also if the login did not use it.
            forwarded = properties.edit().remove(BasicProperty.USER_ID).build();
        }
        long expiration = expiration(properties, true);
        boolean date = qpidJms && expiration >= MIN_EPOCH_MILLIS;
        boolean never = qpidJms && expiration == 0;
        List<String> ccKeys = List.of();
        List<String> bccKeys = List.of();
        DuplicateId duplicateId = null;
        if (properties.has(BasicProperty.HEADERS)) {
            ccKeys = keys(properties, "CC");
            duplicateId = DuplicateId.ofHeader(properties.header(DuplicateId.HEADER));
            if (properties.hasHeader(BCC)) {
                bccKeys = keys(properties, BCC);
                forwarded = forwarded.edit().removeHeader(BCC).build();
            }
        }
        boolean directReplyTo = properties.has(BasicProperty.REPLY_TO)
                && DirectReplyToConsumer.PSEUDO_QUEUE.equals(properties.replyTo());
        return new PublishMetadata(
                properties,
                forwarded.bytes(),
                date || never ? Message.NO_TTL : expiration,
                date ? expiration : 0,
                ccKeys,
                bccKeys,
                directReplyTo,
                properties.header(JmsRules.GROUP_ID) instanceof String group ? group : null,
                qpidJms ? JmsRules.deliverAt(properties.header(JmsRules.QPID_DELIVERY_TIME), 0) : 0,
                duplicateId,
                null);
    }

    private static long expiration(BasicProperties properties, boolean strict) {
        String text = properties.expiration();
        if (text == null) {
            return Message.NO_TTL;
        }
        boolean digits = !text.isEmpty() && text.length() <= MAX_EXPIRATION_DIGITS;
        for (int i = 0; i < text.length() && digits; i++) {
            digits = text.charAt(i) >= '0' && text.charAt(i) <= '9';
        }
        if (!digits && strict) {
            throw new InvalidPropertyException("invalid expiration '" + text + "': not a number of milliseconds");
        }
        return digits ? Long.parseLong(text) : Message.NO_TTL;
    }

    /** Returns the absolute expiry time that Qpid JMS sends in the expiration property, or 0. */
    static long expiryTime(BasicProperties properties) {
        long expiration = expiration(properties, false);
        return expiration >= MIN_EPOCH_MILLIS ? expiration : 0;
    }

    private static List<String> keys(BasicProperties properties, String name) {
        if (!properties.hasHeader(name)) {
            return List.of();
        }
        if (!(properties.header(name) instanceof List<?> list)) {
            throw notAList(name);
        }
        List<String> keys = new ArrayList<>(list.size());
        for (Object key : list) {
            if (key instanceof String text) {
                keys.add(text);
            } else {
                throw notAList(name);
            }
        }
        return List.copyOf(keys);
    }

    private static InvalidPropertyException notAList(String name) {
        return new InvalidPropertyException("invalid message: the header " + name + " is not a list of strings");
    }

    /** Returns the time-to-live of a message published now. */
    long ttlMillis(Amqp091Connection connection) {
        return expiresAtMillis == 0 ? ttlMillis : Math.max(0, expiresAtMillis - connection.loop().currentTimeMillis());
    }

    byte[] headerWithReplyTo(String address) {
        return BasicProperties.of(header).edit().set(BasicProperty.REPLY_TO, address).build().bytes();
    }

    /** The exception message is sent to the client. */
    private static final class InvalidPropertyException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        InvalidPropertyException(String message) {
            super(message, null, false, false);
        }
    }
}
