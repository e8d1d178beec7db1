package io.sluicemq.protocol.amqp091.conversion;

import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.FieldTable;

/** Reads the JMS fields that Qpid JMS for AMQP 0-x encodes in its own way. */
public final class QpidProperties {

    private static final String NOT_VALID_BEFORE = "x-qpid-not-valid-before";

    private QpidProperties() {}

    /** Returns {@code JMSXGroupID}, or null. */
    public static String group(BasicProperties properties) {
        return properties.header(MessageConversionConstants.GROUP_ID) instanceof String group ? group : null;
    }

    /** Returns the delivery time in epoch milliseconds, or 0. */
    public static long notBeforeMillis(BasicProperties properties) {
        return Math.max(0, FieldTable.integer(properties.header(NOT_VALID_BEFORE)).orElse(0));
    }
}
