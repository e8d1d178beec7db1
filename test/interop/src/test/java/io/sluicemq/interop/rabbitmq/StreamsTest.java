package io.sluicemq.interop.rabbitmq;

import static io.sluicemq.interop.lab.InteropFixture.bytes;
import static io.sluicemq.interop.lab.InteropFixture.table;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.time.Instant;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Streams over AMQP 0-9-1. RabbitMQ seeks and filters by chunk, so each message is confirmed before the next is sent. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class StreamsTest {
    private InteropFixture lab;
    private String stream;

    @BeforeEach
    void declare(InteropFixture fixture) throws Exception {
        lab = fixture;
        stream = lab.queue(table("x-queue-type", "stream", "x-max-age", "7D", "x-max-length-bytes", 1L << 30,
                "x-stream-max-segment-size-bytes", 1 << 20, "x-stream-filter-size-bytes", 32, "x-initial-cluster-size",
                1));
    }

    private void send(String... bodies) throws Exception {
        for (String body : bodies) {
            lab.send(stream, body);
        }
    }

    private DeliveryRecorder read(int prefetch, Object... arguments) throws Exception {
        Channel channel = lab.channel();
        channel.basicQos(prefetch);
        return InteropFixture.consume(channel, stream, false, table(arguments));
    }

    private static String entry(Delivery delivery) {
        return (Long) delivery.getProperties().getHeaders().get("x-stream-offset") + "="
                + DeliveryRecorder.text(delivery);
    }

    @Test
    @Spec("RabbitMQ x-queue-type stream")
    void shouldStartAtEveryFormOfOffset() throws Exception {
        send("a", "b", "c");
        Map<Object, String> expected =
                Map.of("first", "0=a", "last", "2=c", "next", "3=d", 1, "1=b", 2L, "2=c", (short) 0, "0=a",
                        "1h", "0=a", Date.from(Instant.now().minusSeconds(3600)), "0=a",
                        Date.from(Instant.now().plusSeconds(3600)), "3=d");
        Map<Object, DeliveryRecorder> readers = new HashMap<>();
        for (Object offset : expected.keySet()) {
            readers.put(offset, read(1, "x-stream-offset", offset));
        }
        DeliveryRecorder byDefault = read(1);

        send("d");

        for (Object offset : expected.keySet()) {
            assertThat(entry(readers.get(offset).next())).as("%s", offset).isEqualTo(expected.get(offset));
        }
        assertThat(entry(byDefault.next())).isEqualTo("3=d");
    }

    @Test
    void shouldWaitForAnOffsetBeyondTheEnd() throws Exception {
        send("a");
        DeliveryRecorder reader = read(1, "x-stream-offset", 3);

        send("b", "c", "d");

        assertThat(entry(reader.next())).isEqualTo("3=d");
    }

    @Test
    void shouldTreatEverySettlementAsCredit() throws Exception {
        send("a", "b", "c", "d");
        DeliveryRecorder reader = read(1, "x-stream-offset", "first");
        Channel channel = reader.getChannel();

        long tag = reader.next().getEnvelope().getDeliveryTag();
        reader.shouldBeEmpty();
        channel.basicAck(tag, false);
        channel.basicNack(reader.next().getEnvelope().getDeliveryTag(), false, true);
        channel.basicReject(reader.next().getEnvelope().getDeliveryTag(), false);

        assertThat(entry(reader.next())).isEqualTo("3=d");
        channel.close();
        assertThat(read(9, "x-stream-offset", "first").next(4)).noneMatch(each -> each.getEnvelope().isRedeliver())
                .map(StreamsTest::entry).containsExactly("0=a", "1=b", "2=c", "3=d");
    }

    @Test
    void shouldFilterByValue() throws Exception {
        send("none");
        for (String value : List.of("red", "green", "blue")) {
            lab.send(stream, new BasicProperties.Builder().headers(table("x-stream-filter-value", value)).build(),
                    value);
        }

        assertThat(read(9, "x-stream-offset", 1, "x-stream-filter", "green").nextBody()).isEqualTo("green");
        assertThat(read(9, "x-stream-offset", 0, "x-stream-filter", List.of("red", "blue")).bodies(2))
                .containsExactly("red", "blue");
        assertThat(
                read(9, "x-stream-offset", 0, "x-stream-filter", "blue", "x-stream-match-unfiltered", true).bodies(2))
                .containsExactly("none", "blue");
    }

    @Test
    void shouldKeepTheRouteAndIgnoreTheTimeToLive() throws Exception {
        lab.bind(stream, "amq.topic", stream + ".#");
        String large = "x".repeat(600_000);
        lab.publish("amq.topic", stream + ".a", new BasicProperties.Builder().expiration("0").messageId("id").build(),
                large);

        Delivery delivery = read(1, "x-stream-offset", "first").next();

        assertThat(entry(delivery)).isEqualTo("0=" + large);
        assertThat(delivery.getProperties().getMessageId()).isEqualTo("id");
        assertThat(delivery.getEnvelope().getExchange()).isEqualTo("amq.topic");
        assertThat(delivery.getEnvelope().getRoutingKey()).isEqualTo(stream + ".a");
    }

    @Test
    void shouldAppendCommitsAndDeadLetters() throws Exception {
        DeliveryRecorder reader = read(1, "x-stream-offset", "first");
        Channel channel = reader.getChannel();
        channel.txSelect();
        channel.basicPublish("", stream, null, bytes("rolled back"));
        channel.txRollback();
        channel.basicPublish("", stream, null, bytes("committed"));
        channel.txCommit();
        Delivery first = reader.next();
        channel.basicAck(first.getEnvelope().getDeliveryTag(), false);
        channel.txCommit();

        lab.send(
                lab.queue(table("x-message-ttl", 0, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", stream)),
                "dead");

        assertThat(List.of(entry(first), entry(reader.next()))).containsExactly("0=committed", "1=dead");
        assertThat(read(1, "x-stream-offset", "first").nextBody()).isEqualTo("committed");
    }

    @Test
    void shouldCancelItsConsumersWhenDeleted() throws Exception {
        send("a");
        DeliveryRecorder reader = read(1, "x-stream-offset", "first");
        reader.next();

        lab.channel().queueDelete(stream);

        reader.shouldBeCancelled();
    }

    private static void assertRefused(int code, String text, AmqpCloseReason.Attempt attempt) {
        AmqpCloseReason reason = AmqpCloseReason.of(attempt);
        assertThat(reason.code()).as(reason.text()).isEqualTo(code);
        assertThat(reason.connection()).isEqualTo(code == 540);
        assertThat(reason.text()).contains(text);
    }

    @Test
    void shouldNameAnOperationThatStreamsLack() throws Exception {
        assertRefused(540, "basic.get", () -> lab.connect().createChannel().basicGet(stream, false));
        assertRefused(540, "purg", () -> lab.connect().createChannel().queuePurge(stream));
        assertRefused(406, "consumer prefetch count is not set", () -> read(0));
        Channel channel = lab.connect().createChannel();
        channel.basicQos(1);
        assertRefused(540, "automatic acknowledgement", () -> InteropFixture.consume(channel, stream, true));
    }

    @Test
    @DisabledOnRabbitMq("closes the connection with an internal error")
    void shouldNameAnInvalidOffset() {
        for (Object offset : List.of("yesterday", "0s", -1, 1.5, true)) {
            assertRefused(406, "x-stream-offset", () -> read(1, "x-stream-offset", offset));
        }
    }

    @Test
    void shouldNameAnInvalidArgument() throws Exception {
        String other = lab.deleteAfterTest(lab.name("other"));
        Map.of("x-max-age", "7d", "x-message-ttl", 5, "x-max-length", 5, "x-max-priority", 5, "x-dead-letter-exchange",
                "e", "x-expires", 5000)
                .forEach((name, value) -> assertRefused(406, name,
                        () -> lab.channel().queueDeclare(other, true, false, false,
                                table("x-queue-type", "stream", name, value))));
        assertRefused(406, "durable",
                () -> lab.channel().queueDeclare(other, false, false, false, table("x-queue-type", "stream")));
        lab.channel().queueDeclare(other, true, false, false, table("x-queue-type", "stream", "x-max-age", "1h"));
        assertRefused(406, "inequivalent arg 'x-max-age'",
                () -> lab.channel().queueDeclare(other, true, false, false,
                        table("x-queue-type", "stream", "x-max-age", "2h")));
    }
}
