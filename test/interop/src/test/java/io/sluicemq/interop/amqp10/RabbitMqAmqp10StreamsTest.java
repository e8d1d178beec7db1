package io.sluicemq.interop.amqp10;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.amqp.Connection;
import com.rabbitmq.client.amqp.ConsumerBuilder;
import com.rabbitmq.client.amqp.ConsumerBuilder.StreamOffsetSpecification;
import com.rabbitmq.client.amqp.Management;
import com.rabbitmq.client.amqp.Message;
import com.rabbitmq.client.amqp.Publisher;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The stream operations of RabbitMQ's AMQP 1.0 Java client. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class RabbitMqAmqp10StreamsTest {
    private Connection connection;
    private Publisher publisher;
    private String stream;

    @BeforeEach
    void declare(InteropFixture lab) {
        connection = lab.closing(new AmqpEnvironmentBuilder().build()).connectionBuilder()
                .uri("amqp://guest:guest@" + lab.broker().host() + ":" + lab.broker().port() + "/%2f").build();
        stream = lab.deleteAfterTest(lab.name("stream"));
        assertThat(connection.management().queue(stream).stream().maxAge(Duration.ofDays(1)).queue().declare().type())
                .isEqualTo(Management.QueueType.STREAM);
        publisher = connection.publisherBuilder().queue(stream).build();
    }

    private void send(String body, UnaryOperator<Message> fields) throws Exception {
        CompletableFuture<Publisher.Status> status = new CompletableFuture<>();
        publisher.publish(fields.apply(publisher.message(body.getBytes(UTF_8))),
                context -> status.complete(context.status()));
        assertThat(status.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).isEqualTo(Publisher.Status.ACCEPTED);
    }

    private BlockingQueue<String> read(Consumer<ConsumerBuilder.StreamOptions> options) {
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        ConsumerBuilder builder = connection.consumerBuilder().queue(stream).initialCredits(2);
        options.accept(builder.stream());
        builder.messageHandler((context, message) -> {
            String entry = (Long) message.annotation("x-stream-offset") + "=" + new String(message.body(), UTF_8);
            context.accept();
            received.add(entry);
        }).build();
        return received;
    }

    private static void expect(BlockingQueue<String> received, String... entries) throws InterruptedException {
        for (String entry : entries) {
            assertThat(received.poll(TestDeadline.SECONDS, TimeUnit.SECONDS)).isEqualTo(entry);
        }
    }

    @Test
    void shouldStartAtEveryFormOfOffset(InteropFixture lab) throws Exception {
        send("a", message -> message.annotation("x-stream-offset", 77L));
        lab.send(stream, "b");
        List<BlockingQueue<String>> atEnd =
                List.of(read(_ -> {}), read(options -> options.offset(StreamOffsetSpecification.NEXT)),
                        read(options -> options.offset(Instant.now().plusSeconds(3600))));
        send("c", message -> message);

        for (BlockingQueue<String> each : atEnd) {
            expect(each, "2=c");
        }
        expect(read(options -> options.offset(StreamOffsetSpecification.FIRST)), "0=a", "1=b", "2=c");
        expect(read(options -> options.offset(StreamOffsetSpecification.LAST)), "2=c");
        expect(read(options -> options.offset(1)), "1=b", "2=c");
        expect(read(options -> options.offset("1h")), "0=a", "1=b", "2=c");
        expect(read(options -> options.offset(Instant.now().minusSeconds(3600))), "0=a", "1=b", "2=c");
    }

    @Test
    void shouldFilterByValue(InteropFixture lab) throws Exception {
        send("none", message -> message);
        send("red", message -> message.annotation("x-stream-filter-value", "red"));
        send("green", message -> message.annotation("x-stream-filter-value", "green"));
        lab.send(stream, new BasicProperties.Builder().headers(Map.of("x-stream-filter-value", "blue")).build(),
                "blue");

        expect(read(options -> options.offset(0).filterValues("red", "blue")), "1=red", "3=blue");
        expect(read(options -> options.offset(0).filterValues("green").filterMatchUnfiltered(true)), "0=none",
                "2=green");
    }

    @Test
    void shouldFilterByProperties() throws Exception {
        UUID id = UUID.randomUUID();
        send("a", message -> message.subject("order.new").property("n", 1).property("region", "apac"));
        send("b", message -> message.subject("invoice.new").property("n", 2).messageId(id).creationTime(5000));
        send("c", message -> message.subject("order.paid").property("region", "emea").correlationId(new byte[] {7})
                .contentType("a/b"));

        expect(read(options -> options.offset(0).filter().subject("&p:order")), "0=a", "2=c");
        expect(read(options -> options.offset(0).filter().subject("&s:paid")), "2=c");
        expect(read(options -> options.offset(0).filter().subject("&p:order").property("region", "emea")), "2=c");
        expect(read(options -> options.offset(0).filter().property("n", 2)), "1=b");
        expect(read(options -> options.offset(0).filter().messageId(id).creationTime(5000)), "1=b");
        expect(read(options -> options.offset(0).filter().correlationId(new byte[] {7}).contentType("a/b")), "2=c");
    }

    @Test
    void shouldRefuseAPurge() {
        assertThatThrownBy(() -> connection.management().queuePurge(stream)).hasMessageContaining("400");
    }
}
