package io.sluicemq.interop.rabbitmq;

import static io.sluicemq.interop.lab.InteropFixture.table;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Declaring, purging and deleting queues, and how long they live. */
@ExtendWith(InteropExtension.class)
class QueuesTest {

    private static String inequivalent(String queue, String difference) {
        return "PRECONDITION_FAILED - inequivalent arg "
                + difference.replace("$", "for queue '" + queue + "' in vhost '/':");
    }

    @Test
    @Spec({"0-9-1 queue.declare", "0-9-1 queue.declare passive"})
    void shouldReturnNameAndCountsInDeclareOk(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String queue = lab.deleteAfterTest(lab.name("q"));
        AMQP.Queue.DeclareOk fresh = channel.queueDeclare(queue, false, false, false, null);
        assertThat(fresh.getQueue()).isEqualTo(queue);
        assertThat(fresh.getMessageCount()).isZero();
        assertThat(fresh.getConsumerCount()).isZero();
        lab.send(queue, "1", "2", "3");
        channel.basicGet(queue, false);
        Channel consuming = lab.channel();
        consuming.basicQos(1);
        InteropFixture.consume(consuming, queue, false).next();
        AMQP.Queue.DeclareOk later = channel.queueDeclarePassive(queue);
        assertThat(later.getMessageCount()).as("ready messages only").isEqualTo(1);
        assertThat(later.getConsumerCount()).isEqualTo(1);
        AMQP.Queue.DeclareOk again = channel.queueDeclare(queue, false, false, false, null);
        assertThat(again.getMessageCount()).isEqualTo(1);
        assertThat(again.getConsumerCount()).isEqualTo(1);
        assertThat(channel.messageCount(queue)).isEqualTo(1);
        assertThat(channel.consumerCount(queue)).isEqualTo(1);
    }

    @Test
    @Spec("0-9-1 queue.declare server-named")
    void shouldGenerateQueueNames(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String one = channel.queueDeclare().getQueue();
        String two = channel.queueDeclare("", false, true, true, null).getQueue();
        assertThat(one).startsWith("amq.gen-").isNotEqualTo(two);
        assertThat(channel.queueDeclare("", false, true, true, null).getQueue()).isNotIn(one, two);
        // the empty name now means the last one declared on this channel
        channel.queueBind("", "amq.fanout", "");
        channel.basicPublish("amq.fanout", "", null, InteropFixture.bytes("m"));
        GetResponse got = channel.basicGet("", true);
        assertThat(InteropFixture.text(got)).isEqualTo("m");
        assertThat(channel.queuePurge("").getMessageCount()).isZero();
        channel.queueDelete("");
    }

    @Test
    @Spec("0-9-1 queue.declare no previous queue")
    void shouldRefuseTheEmptyNameIfNoQueueWasDeclared(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.queueBind("", "amq.fanout", ""))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no previously declared queue", "50.20"));
        Channel consuming = lab.channel();
        AmqpCloseReason.of(() -> consuming.basicConsume("", new DeliveryRecorder(consuming)))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no previously declared queue", "60.20"));
    }

    @Test
    @Spec("0-9-1 queue.declare reserved names")
    void shouldRefuseReservedNames(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.queueDeclare("amq.mine", false, true, true, null))
                .shouldBe(
                        AmqpCloseReason.channel(403,
                                "ACCESS_REFUSED - queue name 'amq.mine' contains reserved prefix 'amq.*'",
                                "50.10"));
    }

    @Test
    @Spec("0-9-1 queue.declare not found")
    void shouldRejectMissingQueues(InteropFixture lab) throws Exception {
        Channel passive = lab.channel();
        AmqpCloseReason.of(() -> passive.queueDeclarePassive("nothing"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no queue 'nothing' in vhost '/'", "50.10"));
        Channel purging = lab.channel();
        AmqpCloseReason.of(() -> purging.queuePurge("nothing"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no queue 'nothing' in vhost '/'", "50.30"));
        Channel getting = lab.channel();
        AmqpCloseReason.of(() -> getting.basicGet("nothing", true))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no queue 'nothing' in vhost '/'", "60.70"));
        Channel consuming = lab.channel();
        AmqpCloseReason.of(() -> consuming.basicConsume("nothing", new DeliveryRecorder(consuming)))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no queue 'nothing' in vhost '/'", "60.20"));
        assertThat(lab.channel().queueDelete("nothing").getMessageCount())
                .as("deleting a missing queue succeeds").isZero();
    }

    @ParameterizedTest
    @CsvSource(quoteCharacter = '"', value = {"false, false, 'durable' $ received 'false' but current is 'true'",
        "true, true, 'auto_delete' $ received 'true' but current is 'false'"})
    @Spec("0-9-1 queue.declare equivalence")
    void shouldRejectInequivalentRedeclaration(boolean durable, boolean autoDelete, String difference,
            InteropFixture lab)
            throws Exception {
        String queue = lab.queue();
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.queueDeclare(queue, durable, false, autoDelete, null))
                .shouldBe(AmqpCloseReason.channel(406, inequivalent(queue, difference), "50.10"));
        assertThat(lab.queueExists(queue)).isTrue();
    }

    @Test
    @Spec("0-9-1 queue.declare equivalence of arguments")
    void shouldRejectInequivalentArguments(InteropFixture lab) throws Exception {
        String queue = lab.queue(table("x-message-ttl", 60_000));
        Channel other = lab.channel();
        AmqpCloseReason refusal = AmqpCloseReason
                .of(() -> other.queueDeclare(queue, true, false, false, table("x-message-ttl", 50_000)));
        refusal.shouldBe(AmqpCloseReason.channel(406, inequivalent(queue, "'x-message-ttl' $ received "), "50.10"));
        assertThat(refusal.text()).contains("'50000'", "'60000'");
        Channel none = lab.channel();
        AmqpCloseReason.of(() -> none.queueDeclare(queue, true, false, false, null))
                .shouldBe(AmqpCloseReason.channel(406, inequivalent(queue,
                        "'x-message-ttl' $ received none but current is the value '60000' of type 'signedint'"),
                        "50.10"));
        String plain = lab.queue();
        Channel more = lab.channel();
        AmqpCloseReason.of(() -> more.queueDeclare(plain, true, false, false, table("x-max-length", 5)))
                .shouldBe(AmqpCloseReason.channel(406, inequivalent(plain,
                        "'x-max-length' $ received the value '5' of type 'signedint' but current is none"), "50.10"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes", "x-max-priority"})
    @Spec("RabbitMQ queue arguments")
    void shouldRejectInvalidArguments(String argument, InteropFixture lab) throws Exception {
        String queue = lab.name("senseless");
        Channel negative = lab.channel();
        AmqpCloseReason.of(() -> negative.queueDeclare(queue, true, false, false, table(argument, -1)))
                .shouldBe(
                        AmqpCloseReason.channel(406,
                                "PRECONDITION_FAILED - invalid arg '" + argument + "' for queue '" + queue
                                        + "' in vhost '/'",
                                "50.10"));
        Channel text = lab.channel();
        AmqpCloseReason.of(() -> text.queueDeclare(queue, true, false, false, table(argument, "ten")))
                .shouldBe(
                        AmqpCloseReason.channel(406,
                                "PRECONDITION_FAILED - invalid arg '" + argument + "' for queue '" + queue
                                        + "' in vhost '/'",
                                "50.10"));
        assertThat(lab.queueExists(queue)).isFalse();
    }

    @Test
    @Spec("RabbitMQ queue arguments")
    void shouldRejectOtherInvalidArguments(InteropFixture lab) throws Exception {
        String queue = lab.name("senseless");
        for (Map<String, Object> arguments : java.util.List.of(table("x-overflow", "explode"), table("x-expires", 0),
                table("x-max-priority", 256), table("x-dead-letter-exchange", 5), table("x-queue-mode", "odd"),
                table("x-dead-letter-routing-key", "key"), table("x-single-active-consumer", "yes"))) {
            Channel channel = lab.channel();
            AmqpCloseReason refusal =
                    AmqpCloseReason.of(() -> channel.queueDeclare(queue, true, false, false, arguments));
            assertThat(refusal.code()).as("%s", arguments).isEqualTo(406);
            assertThat(refusal.text()).contains(queue);
            assertThat(refusal.connection()).isFalse();
        }
        assertThat(lab.queueExists(queue)).isFalse();
    }

    @Test
    @Spec("RabbitMQ x-queue-type")
    void shouldAcceptQueueTypes(InteropFixture lab) throws Exception {
        lab.queue(table("x-queue-type", "classic"));
        lab.queue(table("x-queue-type", "quorum"));
        String queue = lab.name("strange");
        Channel unknown = lab.channel();
        AmqpCloseReason refusal =
                AmqpCloseReason.of(() -> unknown.queueDeclare(queue, true, false, false, table("x-queue-type", "odd")));
        assertThat(refusal.code()).isEqualTo(406);
        assertThat(refusal.text()).startsWith("PRECONDITION_FAILED - ").contains("x-queue-type", queue);
        Channel quorum = lab.channel();
        AmqpCloseReason transientQuorum = AmqpCloseReason
                .of(() -> quorum.queueDeclare(queue, false, false, false, table("x-queue-type", "quorum")));
        assertThat(transientQuorum.code()).isEqualTo(406);
        assertThat(transientQuorum.text()).contains("durable", queue);
        assertThat(lab.queueExists(queue)).isFalse();
    }

    @Test
    @Spec("0-9-1 queue.declare exclusive")
    void shouldRestrictExclusiveQueuesToTheirConnection(InteropFixture lab) throws Exception {
        Connection owner = lab.connect();
        Channel owning = owner.createChannel();
        String queue = lab.name("mine");
        owning.queueDeclare(queue, false, true, false, null);
        String locked = "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue '" + queue + "' in vhost '/'";
        Channel declaring = lab.channel();
        AmqpCloseReason.of(() -> declaring.queueDeclare(queue, false, true, false, null))
                .shouldBe(AmqpCloseReason.channel(405, locked, "50.10"));
        Channel passive = lab.channel();
        AmqpCloseReason.of(() -> passive.queueDeclarePassive(queue))
                .shouldBe(AmqpCloseReason.channel(405, locked, "50.10"));
        Channel binding = lab.channel();
        AmqpCloseReason.of(() -> binding.queueBind(queue, "amq.fanout", ""))
                .shouldBe(AmqpCloseReason.channel(405, locked, "50.20"));
        Channel consuming = lab.channel();
        AmqpCloseReason.of(() -> consuming.basicConsume(queue, new DeliveryRecorder(consuming)))
                .shouldBe(AmqpCloseReason.channel(405, locked, "60.20"));
        Channel getting = lab.channel();
        AmqpCloseReason.of(() -> getting.basicGet(queue, true)).shouldBe(AmqpCloseReason.channel(405, locked, "60.70"));
        Channel purging = lab.channel();
        AmqpCloseReason.of(() -> purging.queuePurge(queue)).shouldBe(AmqpCloseReason.channel(405, locked, "50.30"));
        Channel deleting = lab.channel();
        AmqpCloseReason.of(() -> deleting.queueDelete(queue)).shouldBe(AmqpCloseReason.channel(405, locked, "50.40"));
        lab.send(queue, "others may publish");
        Channel second = owner.createChannel();
        assertThat(InteropFixture.text(second.basicGet(queue, true))).isEqualTo("others may publish");
        owner.close();
        assertThat(lab.queueExists(queue)).as("deleted before close-ok").isFalse();
    }

    @Test
    @Spec("0-9-1 queue.declare exclusive")
    void shouldDeleteExclusiveQueuesOnConnectionLoss(InteropFixture lab) throws Exception {
        Connection owner = lab.connect();
        String queue = owner.createChannel().queueDeclare().getQueue();
        lab.dropSocket(owner);
        await().until(() -> goneOrLocked(lab, queue));
    }

    private static boolean goneOrLocked(InteropFixture lab, String queue) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason refusal = AmqpCloseReason.of(() -> channel.queueDeclarePassive(queue));
        return refusal.code() == AMQP.NOT_FOUND;
    }

    @Test
    @Spec("0-9-1 queue.declare auto-delete")
    void shouldDeleteAutoDeleteQueuesWithTheirLastConsumer(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String queue = lab.name("fleeting");
        channel.queueDeclare(queue, false, false, true, null);
        lab.send(queue, "m");
        String one = channel.basicConsume(queue, new DeliveryRecorder(channel));
        Channel other = lab.channel();
        other.basicConsume(queue, new DeliveryRecorder(other));
        channel.basicCancel(one);
        assertThat(lab.queueExists(queue)).isTrue();
        other.close();
        await().until(() -> !lab.queueExists(queue));
        String unused = lab.deleteAfterTest(lab.name("unused"));
        channel.queueDeclare(unused, false, false, true, null);
        channel.basicGet(unused, true);
        assertThat(lab.queueExists(unused)).as("not auto-deleted before its first consumer").isTrue();
    }

    @Test
    @Spec("RabbitMQ x-expires")
    @Tag("full")
    void shouldExpireUnusedQueues(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String idle = lab.name("idle");
        String consumed = lab.deleteAfterTest(lab.name("consumed"));
        channel.queueDeclare(consumed, true, false, false, table("x-expires", 300));
        String tag = channel.basicConsume(consumed, new DeliveryRecorder(channel));
        channel.queueDeclare(idle, true, false, false, table("x-expires", 300));
        lab.send(idle, "is no use");
        // a declaration would itself count as use
        await().during(Duration.ofMillis(600)).until(() -> channel.isOpen());
        assertThat(lab.queueExists(idle)).isFalse();
        assertThat(lab.queueExists(consumed)).isTrue();
        channel.basicCancel(tag);
        String watched = lab.name("watched");
        channel.queueDeclare(watched, true, false, false, table("x-expires", 400));
        await().pollInterval(Duration.ofMillis(50)).during(Duration.ofMillis(800))
                .until(() -> channel.basicGet(watched, true) == null);
        assertThat(lab.queueExists(watched)).as("each get resets the expiry").isTrue();
        channel.queueDelete(watched);
    }

    @Test
    @Spec("0-9-1 queue.purge")
    void shouldPurgeReadyMessagesOnly(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 1, 10);
        Channel channel = lab.channel();
        GetResponse held = channel.basicGet(queue, false);
        assertThat(lab.channel().queuePurge(queue).getMessageCount()).isEqualTo(9);
        assertThat(lab.depth(queue)).isZero();
        channel.basicReject(held.getEnvelope().getDeliveryTag(), true);
        channel.close();
        assertThat(lab.drain(queue)).containsExactly("1");
    }

    @Test
    @Spec({"0-9-1 queue.delete", "0-9-1 queue.delete if-unused", "0-9-1 queue.delete if-empty"})
    void shouldDeleteIfUnusedAndIfEmpty(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.send(queue, "1", "2");
        Channel notEmpty = lab.channel();
        AmqpCloseReason.of(() -> notEmpty.queueDelete(queue, false, true))
                .shouldBe(AmqpCloseReason.channel(406,
                        "PRECONDITION_FAILED - queue '" + queue + "' in vhost '/' not empty",
                        "50.40"));
        Channel consuming = lab.channel();
        consuming.basicQos(1);
        DeliveryRecorder mailbox = InteropFixture.consume(consuming, queue, false);
        mailbox.next();
        Channel inUse = lab.channel();
        AmqpCloseReason.of(() -> inUse.queueDelete(queue, true, false))
                .shouldBe(
                        AmqpCloseReason.channel(406, "PRECONDITION_FAILED - queue '" + queue + "' in vhost '/' in use",
                                "50.40"));
        assertThat(lab.channel().queueDelete(queue).getMessageCount()).as("ready messages").isEqualTo(1);
        mailbox.shouldBeCancelled();
        assertThat(lab.queueExists(queue)).isFalse();
        String idle = lab.queue();
        assertThat(lab.channel().queueDelete(idle, true, true).getMessageCount()).isZero();
    }

    @Test
    @Spec("0-9-1 queue.bind")
    void shouldDeleteBindingsWithTheQueue(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.bind(queue, "amq.direct", queue);
        lab.bind(queue, "amq.direct", queue);
        lab.publish("amq.direct", queue, "1");
        assertThat(lab.drain(queue)).as("binding is idempotent").containsExactly("1");
        Channel channel = lab.channel();
        channel.queueDelete(queue);
        channel.queueDeclare(queue, true, false, false, null);
        lab.publish("amq.direct", queue, "2");
        assertThat(lab.drain(queue)).isEmpty();
    }
}
