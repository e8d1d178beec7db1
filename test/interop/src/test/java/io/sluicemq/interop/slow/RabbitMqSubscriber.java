package io.sluicemq.interop.slow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AlreadyClosedException;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A RabbitMQ Java client subscriber with an exclusive or durable queue bound to amq.topic. */
final class RabbitMqSubscriber implements TestTopicSubscriber {

    private final InteropFixture lab;
    private final Mode mode;
    private final DisconnectScope scope;
    private final String queue;
    private final Connection connection;
    private final Channel channel;
    private final DeliveryRecorder mailbox;
    private final CompletableFuture<ShutdownSignalException> reported = new CompletableFuture<>();
    private long held;

    RabbitMqSubscriber(InteropFixture lab, String topic, Mode mode, boolean durable, DisconnectScope scope)
            throws Exception {
        this.lab = lab;
        this.mode = mode;
        this.scope = scope;
        connection = lab.connect();
        channel = connection.createChannel();
        channel.addShutdownListener(reported::complete);
        queue = lab.name("subscription");
        channel.queueDeclare(queue, durable, !durable, !durable, Map.of());
        if (durable) {
            lab.deleteAfterTest(queue);
        }
        channel.queueBind(queue, "amq.topic", topic);
        if (mode == Mode.TRANSACTED) {
            channel.txSelect();
        }
        channel.basicQos(PREFETCH);
        mailbox = InteropFixture.consume(channel, queue, false);
    }

    @Override
    public List<Integer> take(int count) throws Exception {
        List<Integer> taken = hold(count);
        if (mode == Mode.TRANSACTED) {
            channel.txCommit();
        } else {
            channel.basicAck(held, true);
        }
        return taken;
    }

    /** In a transaction, the messages are acknowledged but not committed. */
    @Override
    public List<Integer> hold(int count) throws Exception {
        List<Delivery> next = mailbox.next(count);
        held = next.getLast().getEnvelope().getDeliveryTag();
        if (mode == Mode.TRANSACTED) {
            channel.basicAck(held, true);
        }
        return next.stream().map(each -> Integer.valueOf(DeliveryRecorder.text(each))).toList();
    }

    @Override
    public void shouldBeDisconnected() throws Exception {
        if (scope == DisconnectScope.CONSUMER) {
            mailbox.shouldBeCancelled();
            // The channel stays open, and acknowledging the revoked deliveries is not an error.
            if (mode == Mode.TRANSACTED) {
                channel.txCommit();
            } else {
                channel.basicAck(held, true);
            }
            channel.exchangeDeclarePassive("amq.topic");
            assertThat(reported).isNotDone();
            return;
        }
        ShutdownSignalException signal = reported.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(signal.isHardError()).isFalse();
        AMQP.Channel.Close close = (AMQP.Channel.Close) signal.getReason();
        assertThat(close.getReplyCode()).isEqualTo(506);
        assertThat(close.getReplyText()).isEqualTo("Consuming too slow.");
        assertThat(close.getClassId()).as("the close names no method").isZero();
        assertThat(close.getMethodId()).isZero();
        assertThatThrownBy(() -> {
            if (mode == Mode.TRANSACTED) {
                channel.txCommit();
            } else {
                channel.basicAck(held, true);
            }
        }).isInstanceOf(AlreadyClosedException.class)
                .hasMessageContaining("reply-code=506, reply-text=Consuming too slow.");
        assertThatCode(connection::createChannel).as("another channel").doesNotThrowAnyException();
    }

    @Override
    public void shouldBeConnected() throws Exception {
        channel.exchangeDeclarePassive("amq.topic");
        assertThat(reported).isNotDone();
    }

    @Override
    public void unsubscribe() throws Exception {
        assertThat(lab.queueExists(queue)).isTrue();
        lab.channel().queueDelete(queue);
    }

    @Override
    public String queue() {
        return queue;
    }

    @Override
    public void close() {
        connection.abort();
    }
}
