package io.sluicemq.interop.amqp10;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.amqp.AmqpException;
import com.rabbitmq.client.amqp.Connection;
import com.rabbitmq.client.amqp.Environment;
import com.rabbitmq.client.amqp.Management;
import com.rabbitmq.client.amqp.Message;
import com.rabbitmq.client.amqp.Publisher;
import com.rabbitmq.client.amqp.Resource;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TcpProxy;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** RabbitMQ's AMQP 1.0 Java client, which declares its topology through {@code /management}. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class RabbitMqAmqp10ClientTest {

    private static final String ODD = " a+b/c;d=e&f%é?";

    private Connection connection;
    private Management management;

    @BeforeEach
    void connect(InteropFixture lab) {
        Environment environment = lab.closing(new AmqpEnvironmentBuilder().build());
        connection = environment.connectionBuilder()
                .uri("amqp://guest:guest@" + lab.broker().host() + ":" + lab.broker().port() + "/%2f")
                .build();
        management = connection.management();
    }

    private Publisher.Status publish(String exchange, String key) throws Exception {
        try (Publisher publisher = connection.publisherBuilder().exchange(exchange).key(key).build()) {
            CompletableFuture<Publisher.Status> status = new CompletableFuture<>();
            publisher.publish(publisher.message(new byte[] {7}), context -> status.complete(context.status()));
            return status.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        }
    }

    @Test
    void shouldDeclarePublishConsumeAndDelete(InteropFixture lab) throws Exception {
        String name = lab.name("both") + ODD;
        management.exchange(name).type(Management.ExchangeType.TOPIC).declare();
        assertThat(management.queue(name).type(Management.QueueType.QUORUM).declare().type())
                .isEqualTo(Management.QueueType.QUORUM);
        management.binding().sourceExchange(name).destinationQueue(name).key("a.#").bind();
        assertThat(publish(name, "a.b")).isEqualTo(Publisher.Status.ACCEPTED);
        assertThat(management.queueInfo(name).messageCount()).isOne();
        assertThat(management.queuePurge(name).messageCount()).isOne();

        publish(name, "a.c");
        CompletableFuture<byte[]> received = new CompletableFuture<>();
        try (var _ = connection.consumerBuilder().queue(name).messageHandler((context, message) -> {
            context.accept();
            received.complete(message.body());
        }).build()) {
            assertThat(received.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).containsExactly(7);
        }
        management.queueDelete(name);
        management.queueDelete(name);
        management.exchangeDelete(name);
        assertThat(lab.queueExists(name)).isFalse();
        assertThat(lab.exchangeExists(name)).isFalse();
    }

    @Test
    void shouldAnnotateADeliveryWithItsActualRoute() throws Exception {
        String queue = management.queue().exclusive(true).declare().name();
        management.binding().sourceExchange("amq.direct").destinationQueue(queue).key(queue + ODD).bind();
        CompletableFuture<Message> received = new CompletableFuture<>();
        connection.consumerBuilder().queue(queue).messageHandler((_, message) -> received.complete(message)).build();
        Publisher publisher = connection.publisherBuilder().exchange("amq.direct").key(queue + ODD).build();

        publisher.publish(publisher.message(new byte[1]).annotation("x-routing-key", "old").annotation("x-own", 1),
                _ -> {});

        Map<String, Object> annotations = new HashMap<>();
        received.get(TestDeadline.SECONDS, TimeUnit.SECONDS).forEachAnnotation(annotations::put);
        assertThat(annotations).isEqualTo(Map.of("x-exchange", "amq.direct", "x-routing-key", queue + ODD, "x-own", 1));
    }

    @Test
    void shouldRemoveOnlyTheBindingWithTheGivenArguments(InteropFixture lab) throws Exception {
        String exchange = lab.deleteExchangeAfterTest(lab.name("source"));
        management.exchange(exchange).declare();
        String queue = management.queue().exclusive(true).declare().name();
        management.binding().sourceExchange(exchange).destinationQueue(queue).key(ODD).bind();
        management.binding().sourceExchange(exchange).destinationQueue(queue).key(ODD).argument("n", 1).bind();
        management.unbind().sourceExchange(exchange).destinationQueue(queue).key(ODD).unbind();
        assertThat(publish(exchange, ODD)).isEqualTo(Publisher.Status.ACCEPTED);
        management.unbind().sourceExchange(exchange).destinationQueue(queue).key(ODD).argument("n", 1).unbind();
        assertThat(publish(exchange, ODD)).isEqualTo(Publisher.Status.RELEASED);
    }

    @Test
    void shouldRequeueWithoutTheAnnotationsOnAClassicQueue(InteropFixture lab) throws Exception {
        String queue = lab.deleteAfterTest(lab.name("classic"));
        management.queue(queue).declare();
        management.binding().sourceExchange("amq.direct").destinationQueue(queue).key(queue).bind();
        publish("amq.direct", queue);
        AtomicBoolean requeued = new AtomicBoolean();
        CompletableFuture<Boolean> annotated = new CompletableFuture<>();

        try (var _ = connection.consumerBuilder().queue(queue).messageHandler((context, message) -> {
            if (requeued.getAndSet(true)) {
                context.accept();
                annotated.complete(message.hasAnnotation("x-opt-attempt"));
            } else {
                context.requeue(Map.of("x-opt-attempt", 1));
            }
        }).build()) {
            assertThat(annotated.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).isFalse();
        }
    }

    /** The client retries the recovery of an exclusive queue only after this status and text. */
    @Test
    void shouldReportALockedQueueAsRabbitMqDoes(InteropFixture lab) {
        String queue = management.queue(lab.name("locked")).exclusive(true).declare().name();
        connect(lab);

        assertThatThrownBy(() -> management.queue(queue).exclusive(true).declare())
                .hasMessageContainingAll("400", "cannot obtain exclusive access to locked queue");
    }

    @Test
    void shouldRecoverAnExclusiveQueueThatTheOldConnectionStillHolds(InteropFixture lab) throws Exception {
        TcpProxy proxy = lab.closing(TcpProxy.to(lab.broker().host(), lab.broker().port()));
        CompletableFuture<Runnable> closeOldConnection = new CompletableFuture<>();
        CompletableFuture<Boolean> recovered = new CompletableFuture<>();
        Connection recovering = lab.closing(new AmqpEnvironmentBuilder().build()).connectionBuilder()
                .uri("amqp://guest:guest@127.0.0.1:" + proxy.port() + "/%2f").listeners(change -> {
                    if (change.previousState() == Resource.State.RECOVERING) {
                        recovered.complete(change.currentState() == Resource.State.OPEN);
                    }
                }).recovery().backOffDelayPolicy(attempt -> {
                    if (attempt > 0) { // the broker has refused the first declaration
                        closeOldConnection.thenAccept(Runnable::run);
                    }
                    return Duration.ofMillis(10);
                }).connectionBuilder().build();
        String queue = recovering.management().queue(lab.name("held")).exclusive(true).declare().name();
        CompletableFuture<byte[]> received = new CompletableFuture<>();
        recovering.consumerBuilder().queue(queue).messageHandler((_, message) -> received.complete(message.body()))
                .build();

        closeOldConnection.complete(proxy.disconnectClients());

        assertThat(recovered.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).isTrue();
        lab.send(queue, "after");
        assertThat(received.get(TestDeadline.SECONDS, TimeUnit.SECONDS)).isEqualTo(InteropFixture.bytes("after"));
    }

    /** Spring calls {@code requeue()} when a listener throws, which is {@code released} (part 3, §3.4.4). */
    @Test
    void shouldCountOnlyAFailedDeliveryTowardsTheLimit(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = lab.deleteAfterTest(lab.name("limited"));
        management.queue(queue).deadLetterExchange("").deadLetterRoutingKey(dead).quorum().deliveryLimit(3).queue()
                .declare();
        lab.send(queue, "m");
        AtomicInteger deliveries = new AtomicInteger();

        try (var _ = connection.consumerBuilder().queue(queue).messageHandler((context, _) -> {
            if (deliveries.incrementAndGet() <= 10) {
                context.requeue();
            } else {
                context.requeue(Map.of(), true);
            }
        }).build()) {
            InteropFixture.until("the message is dead-lettered", () -> lab.depth(dead) == 1);
        }

        assertThat(deliveries).hasValue(10 + 4);
    }

    @Test
    void shouldReportErrorsWithRabbitMqStatusCodes(InteropFixture lab) {
        String queue = lab.deleteAfterTest(lab.name("queue"));
        assertThatThrownBy(() -> management.queueInfo(queue))
                .isInstanceOf(AmqpException.AmqpEntityDoesNotExistException.class);
        management.queue(queue).declare();
        assertThatThrownBy(() -> management.queue(queue).messageTtl(Duration.ofDays(1)).declare())
                .hasMessageContaining("409");
        assertThatThrownBy(() -> management.queue("amq.mine").declare()).hasMessageContaining("403");
        assertThatThrownBy(() -> management.exchangeDelete("amq.topic")).hasMessageContaining("403");
    }

    @Test
    void shouldDeadLetterAMessageThatIsDiscardedWithAnnotations(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = lab.queue(Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead));
        lab.send(queue, "m", "");
        try (var _ = connection.consumerBuilder().queue(queue).messageHandler((context, message) -> context
                .discard(message.body().length == 0 ? Map.of() : Map.of("x-opt-reason", "invalid"))).build()) {
            InteropFixture.until("the messages are dead-lettered", () -> lab.depth(dead) == 2);
        }
    }

    @Test
    void shouldCloseAPublisherWhoseQueueIsDeleted(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Publisher publisher = connection.publisherBuilder().queue(queue).build();
        management.queueDelete(queue);
        await().untilAsserted(
                () -> assertThatThrownBy(() -> publisher.publish(publisher.message(new byte[1]), _ -> {}))
                        .isInstanceOf(AmqpException.AmqpEntityDoesNotExistException.class)
                        .hasMessageContaining("no queue '" + queue + "' in vhost '/'"));
    }
}
