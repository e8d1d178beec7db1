package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.value.Timestamp;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Headers that the broker adds to deliveries (RabbitMQ: dead lettering, delivery count). */
class DeliveryHeaderEncoderTest {

    private static final byte[] SENT = BasicProperties.EMPTY.edit()
            .set(BasicProperty.CONTENT_TYPE, "text/plain")
            .set(BasicProperty.EXPIRATION, "100")
            .setHeader("mine", List.of(1, "two"))
            .build()
            .bytes();

    private static RecordingDelivery delivery(Message message) {
        return new RecordingDelivery(message, false, new ArrayList<>());
    }

    @Test
    void shouldForwardThePublishersBytes() {
        RecordingDelivery delivery = delivery(StubBrokerSession.message("x", SENT));
        assertThat(DeliveryHeaderEncoder.of(delivery)).isSameAs(SENT);
        delivery.deliveryCount = 3;
        assertThat(DeliveryHeaderEncoder.of(delivery)).as("a queue without delivery counts").isSameAs(SENT);
        delivery.counted = true;
        delivery.deliveryCount = 0;
        assertThat(DeliveryHeaderEncoder.of(delivery)).as("a first delivery").isSameAs(SENT);
    }

    @Test
    void shouldCountFailedDeliveries() {
        RecordingDelivery delivery = delivery(StubBrokerSession.message("x", SENT));
        delivery.counted = true;
        delivery.deliveryCount = 2;
        BasicProperties properties = BasicProperties.of(DeliveryHeaderEncoder.of(delivery));
        assertThat(properties.headers())
                .isEqualTo(Map.of("mine", List.of(1, "two"), "x-delivery-count", 2L));
        assertThat(properties.expiration()).isEqualTo("100");
    }

    @Test
    void shouldAddDeadLetterHeaders() {
        List<DeadLetterEvent> deaths = List.of(
                new DeadLetterEvent("retry", DeadLetterEvent.Reason.EXPIRED, 2, 5_000, "dlx", List.of("work"), null),
                new DeadLetterEvent("work", DeadLetterEvent.Reason.REJECTED, 3, 1_999, "ex", List.of("key", "cc"),
                        "100"));
        Message message = StubBrokerSession.message("x", SENT).deadLettered("", "work", List.of(), deaths);
        BasicProperties properties = BasicProperties.of(DeliveryHeaderEncoder.of(delivery(message)));

        assertThat(properties.has(BasicProperty.EXPIRATION)).isFalse();
        assertThat(properties.contentType()).isEqualTo("text/plain");
        Map<String, Object> retry = Map.of(
                "count", 2L, "reason", "expired", "queue", "retry", "time", new Timestamp(5), "exchange", "dlx",
                "routing-keys", List.of("work"));
        Map<String, Object> work = Map.of(
                "count", 3L, "reason", "rejected", "queue", "work", "time", new Timestamp(1), "exchange", "ex",
                "routing-keys", List.of("key", "cc"), "original-expiration", "100");
        assertThat(properties.headers())
                .containsEntry("mine", List.of(1, "two"))
                .containsEntry("x-death", List.of(retry, work))
                .containsEntry("x-first-death-queue", "work")
                .containsEntry("x-first-death-reason", "rejected")
                .containsEntry("x-first-death-exchange", "ex")
                .containsEntry("x-last-death-queue", "retry")
                .containsEntry("x-last-death-reason", "expired")
                .containsEntry("x-last-death-exchange", "dlx")
                .hasSize(8);
    }

    /** The broker's history replaces one copied by the publisher. */
    @Test
    void shouldReplaceAHistoryThatCameWithTheMessage() {
        byte[] copied = BasicProperties.EMPTY.edit()
                .setHeader("x-death", "nonsense")
                .setHeader("x-delivery-count", 7L)
                .build()
                .bytes();
        List<DeadLetterEvent> deaths =
                List.of(new DeadLetterEvent("q", DeadLetterEvent.Reason.MAX_LENGTH, 1, 0, "", List.of("q"), null));
        Message message = StubBrokerSession.message("x", copied).deadLettered("", "dlq", List.of(), deaths);
        Map<String, Object> headers = BasicProperties.of(DeliveryHeaderEncoder.of(delivery(message))).headers();
        assertThat(headers.get("x-death")).isInstanceOf(List.class);
        assertThat(headers).containsEntry("x-first-death-reason", "maxlen").containsEntry("x-delivery-count", 7L);
    }
}
