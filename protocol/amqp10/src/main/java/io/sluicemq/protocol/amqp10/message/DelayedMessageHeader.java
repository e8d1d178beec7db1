package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.protocol.common.jms.ScheduledSend;
import java.util.Arrays;
import java.util.UUID;

/** Rewrites the sections of a message with a relative delay as {@link ScheduledSend} describes. */
final class DelayedMessageHeader {
    private static final Amqp10MessageEncoder.KeyFilter NOT_DELAY = (head, key) -> !Amqp10TypeCode.isSymbol(
            EncodedValueReader.code(head, key))
            || !EncodedValueReader.isText(head, key, Amqp10MessageParser.DELIVERY_DELAY);

    private DelayedMessageHeader() {}

    /** @param scheduled whether the delay is in ActiveMQ's application properties */
    static byte[] rewrite(byte[] head, long delayMillis, boolean scheduled) {
        Amqp10ValueWriter out = new Amqp10ValueWriter(head.length);
        int at = 0;
        while (at < head.length) {
            int section = EncodedValueReader.section(head, at);
            int value = EncodedValueReader.end(head, at + 1);
            int end = EncodedValueReader.end(head, value);
            int start = out.length();
            if (section == MessageSectionCode.MESSAGE_ANNOTATIONS) {
                int map = out.section(section).open(Amqp10TypeCode.MAP_32);
                out.close(map, Amqp10MessageEncoder.copyEntries(head, value, NOT_DELAY, out));
            } else if (section == MessageSectionCode.APPLICATION_PROPERTIES && scheduled) {
                int map = out.section(section).open(Amqp10TypeCode.MAP_32);
                int kept = Amqp10MessageEncoder.copyEntries(head, value,
                        (bytes, key) -> !EncodedValueReader.text(bytes, key).startsWith(ScheduledSend.PREFIX), out);
                out.string(ScheduledSend.JOB_ID).string("ID:" + UUID.nameUUIDFromBytes(head));
                out.close(map, kept + 2);
            } else {
                out.copy(head, at, end);
            }
            if (section == MessageSectionCode.PROPERTIES) {
                moveTimes(out.bytes(), start + value - at, delayMillis);
            }
            at = end;
        }
        return Arrays.copyOf(out.bytes(), out.length());
    }

    private static void moveTimes(byte[] head, int properties, long delayMillis) {
        int expiry = EncodedValueReader.field(head, properties, MessageSectionCode.ABSOLUTE_EXPIRY_TIME);
        int creation = EncodedValueReader.field(head, properties, MessageSectionCode.CREATION_TIME);
        for (int at : new int[] {expiry, creation}) {
            if (expiry >= 0 && at >= 0) {
                long time = EncodedValueReader.longAt(head, at + 1);
                EncodedValueReader.putLong(head, at + 1, Math.min(time, Long.MAX_VALUE - delayMillis) + delayMillis);
            }
        }
    }
}
