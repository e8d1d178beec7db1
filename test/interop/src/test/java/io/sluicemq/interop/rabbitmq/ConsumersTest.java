package io.sluicemq.interop.rabbitmq;

import static io.sluicemq.interop.lab.InteropFixture.table;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Subscription, cancellation and dispatch among consumers. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class ConsumersTest {

    @Test
    @Spec({"0-9-1 basic.consume", "0-9-1 basic.deliver"})
    void shouldDeliverWithTagExchangeAndKey(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.bind(queue, "amq.direct", queue + ".key");
        Channel channel = lab.channel();
        DeliveryRecorder mailbox = new DeliveryRecorder(channel);
        assertThat(channel.basicConsume(queue, false, "mine", mailbox)).isEqualTo("mine");
        lab.publish("amq.direct", queue + ".key", "1");
        lab.send(queue, "2");
        Delivery first = mailbox.next();
        Envelope envelope = first.getEnvelope();
        assertThat(envelope.getDeliveryTag()).isEqualTo(1);
        assertThat(envelope.isRedeliver()).isFalse();
        assertThat(envelope.getExchange()).isEqualTo("amq.direct");
        assertThat(envelope.getRoutingKey()).isEqualTo(queue + ".key");
        Delivery second = mailbox.next();
        assertThat(second.getEnvelope().getDeliveryTag()).isEqualTo(2);
        assertThat(second.getEnvelope().getExchange()).isEmpty();
        assertThat(second.getEnvelope().getRoutingKey()).isEqualTo(queue);
    }

    @Test
    @Spec("0-9-1 basic.consume server-chosen tag")
    void shouldGenerateConsumerTags(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        String one = channel.basicConsume(queue, new DeliveryRecorder(channel));
        String two = channel.basicConsume(queue, new DeliveryRecorder(channel));
        assertThat(one).startsWith("amq.ctag-").isNotEqualTo(two);
        channel.basicCancel(one);
        channel.basicCancel(two);
        assertThat(channel.consumerCount(queue)).isZero();
    }

    @Test
    @Spec("0-9-1 basic.consume duplicate tag")
    void shouldRefuseATagThatIsInUseOnTheChannel(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Connection connection = lab.connect();
        Channel one = connection.createChannel();
        Channel two = connection.createChannel();
        one.basicConsume(queue, true, "tag", new DeliveryRecorder(one));
        two.basicConsume(queue, true, "tag", new DeliveryRecorder(two));
        // the client would refuse this by itself if it knew of the first consumer
        Channel three = connection.createChannel();
        AMQP.Basic.Consume consume = new AMQP.Basic.Consume.Builder().queue(queue).consumerTag("tag").build();
        three.rpc(consume);
        AmqpCloseReason.of(() -> three.rpc(consume)).shouldBe(AmqpCloseReason.connection(530,
                "NOT_ALLOWED - attempt to reuse consumer tag 'tag'", "60.20"));
    }

    @Test
    @Spec("0-9-1 basic.consume exclusive")
    void shouldEnforceExclusiveConsumers(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        String refusal = "ACCESS_REFUSED - queue '" + queue + "' in vhost '/' in exclusive use";
        Channel channel = lab.channel();
        String tag = channel.basicConsume(queue, true, "", false, true, null, new DeliveryRecorder(channel));
        Channel other = lab.channel();
        AmqpCloseReason.of(() -> other.basicConsume(queue, new DeliveryRecorder(other)))
                .shouldBe(AmqpCloseReason.channel(403, refusal, "60.20"));
        channel.basicCancel(tag);
        channel.basicConsume(queue, true, new DeliveryRecorder(channel));
        Channel late = lab.channel();
        AmqpCloseReason.of(() -> late.basicConsume(queue, false, "", false, true, null, new DeliveryRecorder(late)))
                .shouldBe(AmqpCloseReason.channel(403, refusal, "60.20"));
    }

    @Test
    @Spec({"0-9-1 basic.cancel", "0-9-1 basic.cancel-ok"})
    void shouldStopDeliveriesButKeepUnackedAfterCancelOk(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        DeliveryRecorder mailbox = new DeliveryRecorder(channel);
        String tag = channel.basicConsume(queue, false, mailbox);
        lab.send(queue, "1");
        Delivery held = mailbox.next();
        channel.basicCancel(tag);
        lab.send(queue, "2");
        mailbox.shouldBeEmpty();
        assertThat(lab.depth(queue)).isEqualTo(1);
        channel.basicAck(held.getEnvelope().getDeliveryTag(), false);
        channel.close();
        assertThat(lab.drain(queue)).containsExactly("2");
    }

    @Test
    @Spec("0-9-1 basic.cancel unknown tag")
    void shouldAcceptCancelOfAnUnknownConsumer(InteropFixture lab) throws Exception {
        try (var raw = lab.raw()) {
            raw.openChannel(1);
            raw.send(1, new AMQP.Basic.Cancel.Builder().consumerTag("nobody").build());
            assertThat(raw.expect(1, AMQP.Basic.CancelOk.class).getConsumerTag()).isEqualTo("nobody");
        }
    }

    @Test
    @Spec("RabbitMQ consumer cancel notification")
    void shouldNotifyAConsumerOfQueueDeletion(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        DeliveryRecorder mailbox = lab.consume(queue);
        lab.channel().queueDelete(queue);
        mailbox.shouldBeCancelled();
        assertThat(mailbox.getChannel().isOpen()).isTrue();
    }

    @Test
    @Spec("0-9-1 basic.consume no-ack")
    void shouldRemoveMessagesDeliveredWithNoAck(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 1, 20);
        Channel channel = lab.channel();
        channel.basicQos(1);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, true);
        assertThat(mailbox.bodies(20)).as("prefetch does not apply")
                .containsExactly(InteropFixture.numbers(1, 20));
        channel.close();
        assertThat(lab.drain(queue)).isEmpty();
    }

    @Test
    @Spec("0-9-1 basic.consume")
    void shouldDispatchRoundRobin(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        DeliveryRecorder one = lab.consume(queue);
        DeliveryRecorder two = lab.consume(queue);
        DeliveryRecorder three = lab.consume(queue);
        lab.sendNumbers(queue, 1, 9);
        List<String> all = new ArrayList<>();
        for (DeliveryRecorder mailbox : List.of(one, two, three)) {
            all.addAll(mailbox.bodies(3));
        }
        assertThat(all).containsExactlyInAnyOrder(InteropFixture.numbers(1, 9));
    }

    @Test
    @Spec("RabbitMQ consumer priority")
    void shouldServeConsumersOfHigherPriorityFirst(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel low = lab.channel();
        low.basicQos(2);
        DeliveryRecorder second = InteropFixture.consume(low, queue, false);
        Channel high = lab.channel();
        high.basicQos(2);
        DeliveryRecorder first = InteropFixture.consume(high, queue, false, table("x-priority", 10));
        Channel lowest = lab.channel();
        DeliveryRecorder last = InteropFixture.consume(lowest, queue, false, table("x-priority", -1));
        lab.sendNumbers(queue, 1, 5);
        List<Delivery> held = first.next(2);
        assertThat(held).extracting(DeliveryRecorder::text).containsExactly("1", "2");
        assertThat(second.bodies(2)).containsExactly("3", "4");
        assertThat(last.bodies(1)).containsExactly("5");
        high.basicAck(held.getFirst().getEnvelope().getDeliveryTag(), false);
        high.exchangeDeclarePassive("amq.direct");
        lab.send(queue, "6");
        assertThat(first.bodies(1)).containsExactly("6");
    }

    @Test
    @Spec("RabbitMQ consumer priority")
    void shouldRejectANonNumericPriority(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        AmqpCloseReason refusal = AmqpCloseReason
                .of(() -> channel.basicConsume(queue, false, table("x-priority", "high"),
                        new DeliveryRecorder(channel)));
        assertThat(refusal.code()).isEqualTo(406);
        assertThat(refusal.text()).startsWith("PRECONDITION_FAILED - ").contains("x-priority");
    }

    @Test
    @Spec("RabbitMQ x-single-active-consumer")
    void shouldSupportSingleActiveConsumer(InteropFixture lab) throws Exception {
        String queue = lab.queue(table("x-single-active-consumer", true));
        DeliveryRecorder first = lab.consume(queue);
        DeliveryRecorder second = lab.consume(queue);
        DeliveryRecorder third = lab.consume(queue);
        lab.sendNumbers(queue, 1, 3);
        assertThat(first.bodies(3)).containsExactly("1", "2", "3");
        assertThat(second.size() + third.size()).isZero();
        first.getChannel().close();
        assertThat(second.bodies(3)).as("the first consumer's unacked messages").containsExactly("1", "2", "3");
        lab.send(queue, "4");
        assertThat(second.bodies(1)).containsExactly("4");
        assertThat(third.size()).isZero();
        second.getChannel().basicCancel(second.tag());
        lab.send(queue, "5");
        assertThat(third.bodies(1)).containsExactly("5");
    }

    @Test
    @Spec("RabbitMQ x-single-active-consumer")
    void shouldRejectExclusiveWithSingleActiveConsumer(InteropFixture lab) throws Exception {
        String queue = lab.queue(table("x-single-active-consumer", true));
        Channel channel = lab.channel();
        AmqpCloseReason refusal = AmqpCloseReason
                .of(() -> channel.basicConsume(queue, false, "", false, true, null, new DeliveryRecorder(channel)));
        assertThat(refusal.connection()).isFalse();
        assertThat(refusal.code()).isEqualTo(403);
        assertThat(refusal.text()).startsWith("ACCESS_REFUSED - queue '" + queue + "' in vhost '/' in exclusive use");
    }

    @Test
    @Spec({"0-9-1 basic.get", "0-9-1 basic.get-ok", "0-9-1 basic.get-empty"})
    void shouldGetOneMessageAtATime(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        assertThat(channel.basicGet(queue, false)).isNull();
        lab.send(queue, "1", "2", "3");
        GetResponse one = channel.basicGet(queue, false);
        assertThat(InteropFixture.text(one)).isEqualTo("1");
        assertThat(one.getMessageCount()).isEqualTo(2);
        assertThat(one.getEnvelope().isRedeliver()).isFalse();
        assertThat(one.getEnvelope().getRoutingKey()).isEqualTo(queue);
        GetResponse two = channel.basicGet(queue, true);
        assertThat(InteropFixture.text(two)).isEqualTo("2");
        assertThat(two.getMessageCount()).isEqualTo(1);
        channel.basicReject(one.getEnvelope().getDeliveryTag(), true);
        GetResponse again = channel.basicGet(queue, false);
        assertThat(InteropFixture.text(again)).isEqualTo("1");
        assertThat(again.getEnvelope().isRedeliver()).isTrue();
        channel.close();
        assertThat(lab.drain(queue)).containsExactly("1", "3");
    }

    @Test
    @Spec("0-9-1 basic.qos")
    void shouldLimitEachConsumerByItsPrefetch(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        channel.basicQos(3);
        DeliveryRecorder three = InteropFixture.consume(channel, queue, false);
        channel.basicQos(1);
        lab.sendNumbers(queue, 1, 10);
        List<Delivery> held = three.next(3);
        three.shouldBeEmpty();
        DeliveryRecorder one = InteropFixture.consume(channel, queue, false);
        assertThat(one.bodies(1)).containsExactly("4");
        one.shouldBeEmpty();
        channel.basicAck(held.get(1).getEnvelope().getDeliveryTag(), true);
        assertThat(three.bodies(2)).containsExactly("5", "6");
        three.shouldBeEmpty();
        one.shouldBeEmpty();
    }

    /** Celery raises its prefetch count by one for each task that it holds until a countdown ends. */
    @Test
    @Tag("full")
    @Spec("0-9-1 basic.qos")
    @DisabledOnRabbitMq("Celery sets the global flag for RabbitMQ")
    void shouldApplyCelerysPrefetchToRunningConsumers(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel =
                lab.connect(factory -> factory.setClientProperties(Map.of("product", "py-amqp"))).createChannel();
        channel.basicQos(8);
        DeliveryRecorder worker = InteropFixture.consume(channel, queue, false);
        lab.sendNumbers(queue, 1, 10);
        worker.next(8);
        worker.shouldBeEmpty();
        channel.basicQos(9);
        assertThat(worker.bodies(1)).containsExactly("9");
        worker.shouldBeEmpty();

        String second = lab.queue();
        lab.sendNumbers(second, 1, 2);
        lab.drain(queue);
        DeliveryRecorder added = InteropFixture.consume(channel, second, false);
        added.shouldBeEmpty();
        channel.basicQos(10);
        assertThat(added.bodies(1)).containsExactly("1");
        added.shouldBeEmpty();
    }

    @Test
    @Spec("0-9-1 basic.qos global")
    void shouldLimitAChannelsConsumersTogether(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        channel.basicQos(2, false);
        channel.basicQos(3, true);
        DeliveryRecorder one = InteropFixture.consume(channel, queue, false);
        DeliveryRecorder two = InteropFixture.consume(channel, queue, false);
        lab.sendNumbers(queue, 1, 10);
        await().untilAsserted(
                () -> assertThat(List.of(one.size(), two.size())).isIn(List.of(1, 2), List.of(2, 1)));
        one.shouldHaveSize(3 - two.size());
        channel.basicAck(0, true);
        await().until(() -> one.size() + two.size() == 6);
        channel.exchangeDeclarePassive("amq.direct");
        assertThat(one.size() + two.size()).isEqualTo(6);
    }

    @Test
    @Spec("0-9-1 basic.qos prefetch-size")
    void shouldRefuseAPrefetchInBytes(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.basicQos(1000, 1, false))
                .shouldBe(AmqpCloseReason.connection(540, "NOT_IMPLEMENTED - prefetch_size!=0 (1000)", "60.10"));
    }

    @Test
    @Spec({"0-9-1 basic.qos", "0-9-1 basic.qos-ok"})
    void shouldContinueAfterABurstOfAcks(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 1, 1_000);
        Channel channel = lab.channel();
        channel.basicQos(10);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        for (int i = 1; i <= 1_000; i++) {
            Delivery delivery = mailbox.next();
            assertThat(DeliveryRecorder.text(delivery)).isEqualTo(Integer.toString(i));
            channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
        }
        mailbox.shouldBeEmpty();
        assertThat(lab.depth(queue)).isZero();
    }

    @Test
    @Spec("0-9-1 basic.consume arguments")
    void shouldAcceptUnknownArguments(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        assertThatCode(() -> InteropFixture.consume(channel, queue, false,
                table("x-mine", 5, "other", Map.of("a", List.of(1)))))
                .doesNotThrowAnyException();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 4_000, 131_000, 131_072, 1_000_000, 5_000_000})
    @Spec("0-9-1 §4.2.6")
    void shouldCarryBodiesOfAnySize(int size, InteropFixture lab) throws Exception {
        byte[] body = new byte[size];
        for (int i = 0; i < size; i++) {
            body[i] = (byte) (i * 31 + i / 251);
        }
        String queue = lab.queue();
        Channel channel = lab.channel();
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, true);
        lab.channel().basicPublish("", queue, null, body);
        assertThat(mailbox.next().getBody()).isEqualTo(body);
    }

    /** After a reconnect, rascal finds the channel for an acknowledgement by the message's consumer tag. */
    @Test
    void shouldNotRepeatAGeneratedTagOnAnotherConnection(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        assertThat(InteropFixture.consume(lab.connect().createChannel(), queue, false).tag())
                .isNotEqualTo(InteropFixture.consume(lab.connect().createChannel(), queue, false).tag());
    }

    @Test
    @Spec("RabbitMQ x-single-active-consumer")
    void shouldRequeueBeforeTheNextSingleActiveConsumerReceives(InteropFixture lab) throws Exception {
        String queue = lab.queue(table("x-single-active-consumer", true));
        DeliveryRecorder first = consumeWithPrefetch(lab, queue, 2);
        DeliveryRecorder second = lab.consume(queue);
        lab.sendNumbers(queue, 1, 4);
        assertThat(first.bodies(2)).containsExactly("1", "2");
        first.getChannel().close();
        assertThat(second.bodies(4)).containsExactly("1", "2", "3", "4");
    }

    /** So many deliveries return in a job. */
    @Test
    @Spec("RabbitMQ x-single-active-consumer")
    void shouldRequeueALargePrefetchBeforeTheNextSingleActiveConsumerReceives(InteropFixture lab) throws Exception {
        String queue = lab.queue(table("x-single-active-consumer", true));
        DeliveryRecorder first = consumeWithPrefetch(lab, queue, 9000);
        DeliveryRecorder second = lab.consume(queue);
        lab.sendNumbers(queue, 1, 9001);
        List<String> held = first.bodies(9000);
        first.getChannel().close();
        assertThat(second.bodies(9000)).isEqualTo(held);
        assertThat(second.bodies(1)).containsExactly("9001");
    }

    @Test
    @Spec("0-9-1 basic.qos")
    void shouldKeepTheTurnOfAConsumerThatAcknowledgesInTime(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        DeliveryRecorder limited = consumeWithPrefetch(lab, queue, 1);
        DeliveryRecorder unlimited = lab.consume(queue);
        lab.send(queue, "1", "2");
        assertThat(limited.bodies(1)).containsExactly("1");
        assertThat(unlimited.bodies(1)).containsExactly("2");
        limited.getChannel().basicAck(1, false);
        limited.getChannel().queueDeclarePassive(queue);
        lab.send(queue, "3");
        assertThat(limited.bodies(1)).containsExactly("3");
    }

    private static DeliveryRecorder consumeWithPrefetch(InteropFixture lab, String queue, int prefetch)
            throws Exception {
        DeliveryRecorder recorder = new DeliveryRecorder(lab.channel());
        recorder.getChannel().basicQos(prefetch);
        recorder.getChannel().basicConsume(queue, false, recorder);
        return recorder;
    }
}
