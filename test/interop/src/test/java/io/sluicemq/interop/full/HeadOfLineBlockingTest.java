package io.sluicemq.interop.full;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.interop.lab.BackgroundPublisher;
import io.sluicemq.interop.lab.BackgroundPublisher.Mode;
import io.sluicemq.interop.lab.BugReport;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.server.AddressOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A channel blocked on a full queue must not delay other traffic on its connection. */
@ExtendWith(InteropExtension.class)
@DisabledOnRabbitMq("has no blocking address limit")
class HeadOfLineBlockingTest {

    private static final int LIMIT = 100;
    private static final int MESSAGES = 10_000;
    private static final int MESSAGES_BESIDE = 500;
    private static final int BODY_BYTES = 1_024;

    private static BasicProperties properties(boolean persistent) {
        return persistent ? MessageProperties.MINIMAL_PERSISTENT_BASIC : MessageProperties.MINIMAL_BASIC;
    }

    /** Consumes numbered messages and checks that they are complete and in order. */
    private static void drain(Channel channel, String queue, int from, int to) throws Exception {
        channel.basicQos(200);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        List<Integer> numbers = new ArrayList<>();
        for (int i = from; i < to; i++) {
            Delivery delivery = mailbox.next();
            numbers.add(BackgroundPublisher.number(delivery.getBody()));
            if (i % 50 == 49 || i == to - 1) {
                channel.basicAck(delivery.getEnvelope().getDeliveryTag(), true);
            }
        }
        BackgroundPublisher.shouldBeNumbers(numbers, from, to);
        mailbox.shouldBeEmpty();
        channel.basicCancel(mailbox.tag());
    }

    @ParameterizedTest
    @CsvSource({"PLAIN, false", "PLAIN, true", "CONFIRMED, false", "CONFIRMED, true", "TRANSACTED, false",
        "TRANSACTED, true"})
    @BugReport({"ActiveMQ PFC page", "spring-projects/spring-amqp#673"})
    @Spec({"0-9-1 channel.flow", "0-9-1 basic.publish", "0-9-1 tx.commit", "RabbitMQ publisher confirms"})
    @Tag("goal-isolation")
    void shouldNotBlockOtherTrafficOnTheConnection(Mode mode, boolean persistent, InteropFixture lab) throws Exception {
        String full = lab.queue();
        String free = lab.queue();
        lab.limit(AddressOptions.match(full).maxSizeMessages(LIMIT).fullPolicy(AddressFullPolicy.BLOCK));
        Connection connection = lab.connect(factory -> factory.setChannelRpcTimeout(0));
        Channel held = connection.createChannel();
        BackgroundPublisher sender =
                BackgroundPublisher.start(held, full, mode, properties(persistent), MESSAGES, BODY_BYTES);
        InteropFixture.until("the publisher is blocked",
                () -> lab.counters().parkedMessages() > 0 && sender.isBlocked());
        assertThat(sender.isDone()).isFalse();

        // Another channel publishes to another queue, and its consumer is on this connection, too.
        BackgroundPublisher beside = BackgroundPublisher.start(connection.createChannel(), free, mode,
                properties(persistent), MESSAGES_BESIDE,
                BODY_BYTES);
        drain(connection.createChannel(), free, 0, MESSAGES_BESIDE);
        beside.shouldFinish();

        // Declarations, basic.get and acknowledgements work on both the blocked channel and another one.
        for (Channel channel : mode == Mode.TRANSACTED
                ? List.of(connection.createChannel())
                : List.of(connection.createChannel(), held)) {
            String queue = channel.queueDeclare().getQueue();
            channel.queueBind(queue, "amq.direct", queue);
            lab.publish("amq.direct", queue, "m");
            GetResponse got = channel.basicGet(queue, false);
            assertThat(InteropFixture.text(got)).isEqualTo("m");
            channel.basicAck(got.getEnvelope().getDeliveryTag(), false);
            channel.basicQos(10);
            channel.queueDelete(queue);
        }
        // The connection now sends elsewhere, so its channels stay active within the disk allowance.
        InteropFixture.until("the publishes are still blocked",
                () -> mode == Mode.PLAIN ? lab.counters().parkedMessages() == MESSAGES - LIMIT : sender.isBlocked());
        assertThat(lab.depth(full)).isEqualTo(LIMIT);

        drain(connection.createChannel(), full, 0, MESSAGES);

        sender.shouldFinish();
        lab.embedded().barrier();
        assertThat(lab.counters().parkedMessages()).isEqualTo(0);
        assertThat(lab.counters().get(Counter.PARKED_BYTES)).isEqualTo(0);
    }

    @Test
    @Spec({"0-9-1 §4.2.7", "0-9-1 channel.flow"})
    @Tag("full")
    void shouldKeepABlockedConnectionAlive(InteropFixture lab) throws Exception {
        String full = lab.queue();
        lab.limit(AddressOptions.match(full).maxSizeMessages(LIMIT).fullPolicy(AddressFullPolicy.BLOCK));
        Connection connection = lab.connect(factory -> factory.setRequestedHeartbeat(1));
        BlockingQueue<String> told = new LinkedBlockingQueue<>();
        connection.addBlockedListener(told::add, () -> told.add("unblocked"));
        BackgroundPublisher sender =
                BackgroundPublisher.start(connection.createChannel(), full, Mode.PLAIN, properties(false), MESSAGES,
                        BODY_BYTES);
        InteropFixture.until("the publisher is blocked",
                () -> lab.counters().parkedMessages() > 0 && sender.isBlocked());

        // Longer than the heartbeat timeout of either side.
        await().during(Duration.ofMillis(3_200))
                .until(() -> connection.isOpen() && sender.isBlocked());

        drain(connection.createChannel(), full, 0, MESSAGES);
        sender.shouldFinish();
        assertThat(told).as("a client that obeys channel.flow is always read from").isEmpty();
    }
}
