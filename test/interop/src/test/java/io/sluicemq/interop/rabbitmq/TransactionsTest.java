package io.sluicemq.interop.rabbitmq;

import static io.sluicemq.interop.lab.InteropFixture.bytes;
import static io.sluicemq.interop.lab.InteropFixture.numbers;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.Return;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Publishes and acknowledgements that wait for a commit. */
@ExtendWith(InteropExtension.class)
class TransactionsTest {

    @Test
    @Spec("0-9-1 tx.select")
    void shouldDiscardPublishesOnChannelClose(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel closed = lab.channel();
        closed.txSelect();
        closed.basicPublish("", queue, null, bytes("1"));
        closed.close();
        Connection connection = lab.connect();
        Channel cut = connection.createChannel();
        cut.txSelect();
        cut.basicPublish("", queue, null, bytes("2"));
        cut.exchangeDeclarePassive("amq.direct");
        lab.dropSocket(connection);
        lab.send(queue, "3");
        assertThat(lab.drain(queue)).containsExactly("3");
    }

    @Test
    @Spec("0-9-1 tx.commit acknowledgements")
    void shouldAcknowledgeAtCommit(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 1, 3);
        Channel channel = lab.channel();
        channel.txSelect();
        for (int i = 0; i < 3; i++) {
            channel.basicGet(queue, false);
        }
        channel.basicAck(1, false);
        channel.txCommit();
        channel.basicAck(3, true);
        channel.close();
        assertThat(lab.drain(queue)).as("the second acknowledgement was never committed").containsExactly("2", "3");
    }

    @Test
    @Spec("0-9-1 tx.rollback acknowledgements")
    void shouldKeepDeliveriesUnackedAfterRollback(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 1, 2);
        Channel channel = lab.channel();
        channel.txSelect();
        channel.basicQos(2);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        mailbox.next(2);
        channel.basicAck(1, false);
        channel.basicNack(2, false, false);
        channel.txRollback();
        // as RabbitMQ documents: not redelivered by the rollback, and to be acknowledged again
        mailbox.shouldBeEmpty();
        channel.basicAck(2, true);
        channel.txCommit();
        channel.close();
        assertThat(lab.drain(queue)).isEmpty();
    }

    @Test
    @Spec("0-9-1 tx.commit acknowledgements")
    void shouldRejectAndRequeueAtCommit(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 1, 3);
        Channel channel = lab.channel();
        channel.txSelect();
        for (int i = 0; i < 3; i++) {
            channel.basicGet(queue, false);
        }
        channel.basicReject(1, true);
        channel.basicNack(2, false, false);
        channel.exchangeDeclarePassive("amq.direct");
        assertThat(lab.depth(queue)).isZero();
        channel.txCommit();
        GetResponse back = lab.take(queue).getFirst();
        assertThat(InteropFixture.text(back)).isEqualTo("1");
        assertThat(back.getEnvelope().isRedeliver()).isTrue();
        channel.close();
        assertThat(lab.drain(queue)).containsExactly("3");
    }

    @Test
    @Spec("0-9-1 tx.commit returns")
    void shouldReturnUnroutableMessagesBeforeCommitOk(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        BlockingQueue<Return> returns = new LinkedBlockingQueue<>();
        channel.addReturnListener(returns::add);
        channel.txSelect();
        channel.basicPublish("", lab.name("nowhere"), true, null, bytes("m"));
        channel.txCommit();
        assertThat(returns).hasSize(1);
    }

    @Test
    @Spec({"0-9-1 tx.commit not transactional", "0-9-1 tx.rollback not transactional"})
    void shouldRefuseCommitAndRollbackOutsideATransaction(InteropFixture lab) throws Exception {
        Channel committing = lab.channel();
        AmqpCloseReason.of(committing::txCommit)
                .shouldBe(AmqpCloseReason.channel(406, "PRECONDITION_FAILED - channel is not transactional", "90.20"));
        Channel rolling = lab.channel();
        AmqpCloseReason.of(rolling::txRollback)
                .shouldBe(AmqpCloseReason.channel(406, "PRECONDITION_FAILED - channel is not transactional", "90.30"));
    }

    @Test
    @Spec({"RabbitMQ confirm.select", "0-9-1 tx.select"})
    void shouldRefuseConfirmsAndTransactionsTogether(InteropFixture lab) throws Exception {
        Channel confirming = lab.channel();
        confirming.txSelect();
        AmqpCloseReason.of(confirming::confirmSelect)
                .shouldBe(AmqpCloseReason.channel(406, "PRECONDITION_FAILED - cannot switch from tx to confirm mode",
                        "85.10"));
        Channel transacted = lab.channel();
        transacted.confirmSelect();
        AmqpCloseReason.of(transacted::txSelect)
                .shouldBe(AmqpCloseReason.channel(406, "PRECONDITION_FAILED - cannot switch from confirm to tx mode",
                        "90.10"));
    }

    @Test
    @Spec("0-9-1 tx.commit")
    void shouldCommitPublishesAndAcknowledgementsTogether(InteropFixture lab) throws Exception {
        String from = lab.queue();
        String to = lab.queue();
        lab.sendNumbers(from, 1, 200);
        Channel channel = lab.channel();
        channel.txSelect();
        for (int i = 1; i <= 200; i++) {
            GetResponse message = channel.basicGet(from, false);
            channel.basicPublish("", to, message.getProps(), message.getBody());
            channel.basicAck(message.getEnvelope().getDeliveryTag(), false);
            if (i % 10 == 0) {
                channel.txCommit();
            }
        }
        channel.close();
        assertThat(lab.drain(from)).isEmpty();
        assertThat(lab.drain(to)).containsExactly(numbers(1, 200));
    }

    @Test
    void shouldRollBackIfAQueueWasDeletedUnlessItEndsWithItsConsumer(InteropFixture lab) throws Exception {
        String kept = lab.queue();
        String deleted = lab.queue();
        Channel channel = lab.channel();
        String temporary = channel.queueDeclare().getQueue();
        channel.txSelect();
        channel.basicPublish("", kept, null, bytes("committed"));
        channel.basicPublish("", temporary, null, bytes("reply"));
        channel.queueDelete(temporary);
        channel.txCommit();
        channel.basicPublish("", kept, null, bytes("rolled back"));
        channel.basicPublish("", deleted, null, bytes("order"));
        channel.queueDelete(deleted, false, true);
        channel.queueDeclare(deleted, true, false, false, null);

        AmqpCloseReason.of(channel::txCommit).shouldBe(AmqpCloseReason.channel(406,
                "PRECONDITION_FAILED - transaction rolled back, because queue '" + deleted + "' was deleted", "90.20"));
        assertThat(lab.drain(kept)).containsExactly("committed");
    }
}
