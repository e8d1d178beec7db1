package io.sluicemq.protocol.amqp091;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.Timestamp;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import java.math.BigDecimal;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Selector identifiers on AMQP 0-9-1 messages (Jakarta Messaging §3.8.1.1). */
class Amqp091MessageFormatTest {

    private static final BasicProperties PROPERTIES = BasicProperties.EMPTY.edit()
            .set(BasicProperty.DELIVERY_MODE, 2)
            .set(BasicProperty.PRIORITY, 7)
            .set(BasicProperty.TIMESTAMP, 1_700_000_000L)
            .set(BasicProperty.MESSAGE_ID, "ID:1")
            .set(BasicProperty.CORRELATION_ID, "c")
            .set(BasicProperty.TYPE, "t")
            .setHeader("colour", "red")
            .setHeader("number", 5)
            .setHeader("unsigned", new UnsignedInteger.OfInt(4_000_000_000L))
            .setHeader("decimal", new BigDecimal("1.25"))
            .setHeader("nothing", null)
            .setHeader("JMSType", "a header")
            .setHeader("JMSXGroupID", "g")
            .build();

    private static Message message(BasicProperties properties, boolean durable) {
        return new Message(
                Amqp091MessageFormat.INSTANCE, "", "q", List.of(), properties.bytes(), new byte[0], durable, 0,
                Message.NO_TTL, null);
    }

    private static Object selectable(BasicProperties properties, boolean durable, String identifier) {
        return Amqp091MessageFormat.INSTANCE.selectorValue(message(properties, durable), identifier);
    }

    private static Object selectable(String identifier) {
        return selectable(PROPERTIES, true, identifier);
    }

    @Test
    void shouldFindHeaders() {
        assertThat(selectable("colour")).isEqualTo("red");
        assertThat(selectable("number")).isEqualTo(5);
        assertThat(selectable("unsigned")).isEqualTo(4_000_000_000L);
        assertThat(selectable("decimal")).isEqualTo(1.25);
        assertThat(selectable("JMSXGroupID")).isEqualTo("g");
        assertThat(selectable("nothing")).isNull();
        assertThat(selectable("absent")).isNull();
        assertThat(selectable("Colour")).isNull();
    }

    @Test
    void shouldResolveJmsHeaderFields() {
        assertThat(selectable("JMSPriority")).isEqualTo(7);
        assertThat(selectable("JMSDeliveryMode")).isEqualTo("PERSISTENT");
        assertThat(selectable("JMSTimestamp")).isEqualTo(1_700_000_000_000L);
        assertThat(selectable("JMSMessageID")).isEqualTo("ID:1");
        assertThat(selectable("JMSCorrelationID")).isEqualTo("c");
        assertThat(selectable("JMSType")).isEqualTo("t");
    }

    @Test
    void shouldDeriveJmsExpirationFromTheTimeToLive() {
        MessageFormat format = Amqp091MessageFormat.INSTANCE;
        byte[] header = BasicProperties.EMPTY.edit().set(BasicProperty.EXPIRATION, "500").build().bytes();
        Message message = new Message(format, "", "q", List.of(), header, new byte[0], false, 0, 500, null);

        assertThat(format.selectorValue(message, "JMSExpiration")).isNull();
        assertThat(format.selectorValue(message.published(1000), "JMSExpiration")).isEqualTo(1500L);
        assertThat(format.selectorValue(message.deadLettered("", "q", List.of(), List.of()), "JMSExpiration"))
                .isEqualTo(0L);
    }

    @Test
    void shouldHandleMissingFields() {
        assertThat(selectable(BasicProperties.EMPTY, false, "JMSPriority")).isEqualTo(4);
        assertThat(selectable(BasicProperties.EMPTY, false, "JMSDeliveryMode")).isEqualTo("NON_PERSISTENT");
        assertThat(selectable(BasicProperties.EMPTY, false, "JMSTimestamp")).isEqualTo(0L);
        assertThat(List.of("JMSXUserID", "JMSMessageID", "JMSCorrelationID", "JMSType"))
                .allMatch(field -> selectable(BasicProperties.EMPTY, false, field) == null);
        BasicProperties late = BasicProperties.EMPTY.edit().set(BasicProperty.TIMESTAMP, Long.MAX_VALUE).build();
        assertThat(selectable(late, false, "JMSTimestamp")).isEqualTo(0L);
    }

    @Test
    void shouldTakeTheUserIdOnlyFromTheValidatedProperty() {
        BasicProperties forged = BasicProperties.EMPTY.edit()
                .setHeader("x-user-id", new Binary("root".getBytes(UTF_8)))
                .setHeader("JMSXUserID", "root")
                .setHeader("_AMQ_VALIDATED_USER", "root")
                .build();

        PortableMessage portable = Amqp091MessageFormat.INSTANCE.toPortable(message(forged, false));

        assertThat(portable.properties()).isEmpty();
        assertThat(portable.annotations()).isEmpty();
        assertThat(portable.headers()).isEmpty();
        assertThat(selectable(forged, false, "JMSXUserID")).isNull();
        assertThat(selectable(forged.edit().set(BasicProperty.USER_ID, "ann").build(), false, "JMSXUserID"))
                .isEqualTo("ann");
    }

    @Test
    void shouldPresentValuesAsForAmqp10() {
        BasicProperties properties = BasicProperties.EMPTY.edit()
                .set(BasicProperty.MESSAGE_ID, "x")
                .set(BasicProperty.CORRELATION_ID, "urn:uuid:00000000-0000-0001-0000-000000000002")
                .setHeader("time", new Timestamp(5))
                .build();

        assertThat(selectable(properties, false, "JMSMessageID")).isEqualTo("ID:AMQP_NO_PREFIX:x");
        assertThat(selectable(properties, false, "JMSCorrelationID")).isEqualTo(properties.correlationId());
        assertThat(selectable(properties, false, "time")).isEqualTo(5000L);
        assertThat(selectable(properties, false, "AMQAddress")).isEqualTo("q");
    }
}
