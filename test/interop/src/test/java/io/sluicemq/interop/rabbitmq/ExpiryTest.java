package io.sluicemq.interop.rabbitmq;

import static io.sluicemq.interop.lab.InteropFixture.bytes;
import static io.sluicemq.interop.lab.InteropFixture.table;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Message time-to-live. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class ExpiryTest {

    private static BasicProperties expiration(String millis) {
        return new BasicProperties.Builder().expiration(millis).build();
    }

    /** Declares a queue that dead-letters to another, so that expiry can be observed. */
    private static String withDeadLettersTo(InteropFixture lab, String dead, Map<String, Object> more)
            throws Exception {
        Map<String, Object> arguments = table("x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead);
        arguments.putAll(more);
        return lab.queue(arguments);
    }

    @Test
    @Spec("RabbitMQ x-message-ttl")
    void shouldExpireMessagesByTheQueuesTimeToLive(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = withDeadLettersTo(lab, dead, table("x-message-ttl", 100));
        DeliveryRecorder mailbox = lab.consume(dead);
        lab.send(queue, "1", "2", "3");
        assertThat(mailbox.bodies(3)).containsExactly("1", "2", "3");
        assertThat(lab.depth(queue)).isZero();
    }

    @Test
    @Spec("RabbitMQ expiration")
    void shouldExpireAMessageByItsOwnTimeToLive(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = withDeadLettersTo(lab, dead, Map.of());
        DeliveryRecorder mailbox = lab.consume(dead);
        lab.send(queue, expiration("100"), "short");
        lab.send(queue, expiration("60000"), "long");
        Delivery expired = mailbox.next();
        assertThat(DeliveryRecorder.text(expired)).isEqualTo("short");
        assertThat(expired.getProperties().getExpiration()).as("cleared to prevent a second expiry").isNull();
        List<GetResponse> left = lab.take(queue);
        assertThat(left).hasSize(1);
        assertThat(left.getFirst().getProps().getExpiration()).isEqualTo("60000");
    }

    @Test
    @Spec("RabbitMQ expiration")
    void shouldUseTheShorterOfBothTimesToLive(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String shortQueue = withDeadLettersTo(lab, dead, table("x-message-ttl", 50));
        String longQueue = withDeadLettersTo(lab, dead, table("x-message-ttl", 60_000));
        DeliveryRecorder mailbox = lab.consume(dead);
        lab.send(shortQueue, expiration("60000"), "by the queue");
        assertThat(mailbox.nextBody()).isEqualTo("by the queue");
        lab.send(longQueue, expiration("50"), "by itself");
        assertThat(mailbox.nextBody()).isEqualTo("by itself");
    }

    @Test
    @Spec("RabbitMQ expiration")
    @DisabledOnRabbitMq("expires messages at the head only")
    void shouldExpireMessagesBehindUnexpiredOnes(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = withDeadLettersTo(lab, dead, Map.of());
        DeliveryRecorder mailbox = lab.consume(dead);
        lab.send(queue, "for ever");
        lab.send(queue, expiration("60000"), "long");
        lab.send(queue, expiration("200"), "second");
        lab.send(queue, expiration("50"), "first");
        assertThat(mailbox.bodies(2)).containsExactly("first", "second");
        assertThat(lab.drain(queue)).containsExactly("for ever", "long");
    }

    @Test
    @Spec("RabbitMQ expiration")
    @DisabledOnRabbitMq("expires messages at the head only")
    void shouldNotKeepDeadMessagesBehindAnUnsettledHead(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.send(queue, "held");
        lab.send(queue, "waits");
        lab.send(queue, expiration("50"), "dies");
        Channel holding = lab.channel();
        holding.basicGet(queue, false);
        await().until(() -> lab.depth(queue) == 1);
        holding.close();
        assertThat(lab.drain(queue)).containsExactly("held", "waits");
    }

    @Test
    @Spec("RabbitMQ expiration")
    void shouldDeliverWithZeroTtlToAWaitingConsumer(InteropFixture lab) throws Exception {
        String queue = lab.queue(table("x-message-ttl", 0));
        DeliveryRecorder mailbox = lab.consume(queue);
        lab.send(queue, "now or never");
        assertThat(mailbox.nextBody()).isEqualTo("now or never");
        String other = lab.queue();
        lab.send(other, expiration("0"), "never");
        await().until(() -> lab.depth(other) == 0);
        assertThat(lab.drain(other)).isEmpty();
    }

    @Test
    @Spec("RabbitMQ expiration")
    void shouldExpireARequeuedMessage(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = withDeadLettersTo(lab, dead, Map.of());
        lab.send(queue, expiration("150"), "m");
        Channel channel = lab.channel();
        GetResponse held = channel.basicGet(queue, false);
        assertThat(InteropFixture.text(held)).isEqualTo("m");
        // an unacknowledged message does not expire; a second message shows when the TTL has passed
        lab.send(queue, expiration("150"), "clock");
        DeliveryRecorder mailbox = lab.consume(dead);
        assertThat(mailbox.nextBody()).isEqualTo("clock");
        channel.basicReject(held.getEnvelope().getDeliveryTag(), true);
        assertThat(mailbox.nextBody()).isEqualTo("m");
    }

    @Test
    @Spec("RabbitMQ expiration")
    void shouldNotExpireAnUnackedMessage(InteropFixture lab) throws Exception {
        String dead = lab.queue();
        String queue = withDeadLettersTo(lab, dead, table("x-message-ttl", 50));
        Channel channel = lab.channel();
        DeliveryRecorder holding = InteropFixture.consume(channel, queue, false);
        lab.send(queue, "held");
        Delivery held = holding.next();
        String clock = withDeadLettersTo(lab, dead, table("x-message-ttl", 150));
        DeliveryRecorder mailbox = lab.consume(dead);
        lab.send(clock, "clock");
        assertThat(mailbox.nextBody()).isEqualTo("clock");
        channel.basicAck(held.getEnvelope().getDeliveryTag(), false);
        mailbox.shouldBeEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"-1", "soon", "1.5", "", " 5", "99999999999999999999"})
    @Spec("RabbitMQ expiration errors")
    void shouldRejectInvalidExpirations(String expiration, InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        AmqpCloseReason.of(channel, () -> channel.basicPublish("", queue, expiration(expiration), bytes("m")))
                .shouldBe(
                        AmqpCloseReason.channel(406, "PRECONDITION_FAILED - invalid expiration '" + expiration + "'",
                                "60.40"));
        assertThat(lab.depth(queue)).isZero();
    }
}
