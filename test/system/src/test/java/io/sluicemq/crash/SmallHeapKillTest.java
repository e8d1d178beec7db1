package io.sluicemq.crash;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.harness.RealClients;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.TestDeadline;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The one test of the default tier that starts a process, because only a process has a real heap limit and can be killed. */
class SmallHeapKillTest {

    private static final int HEAP_MEBIBYTES = 64;
    private static final int BODY_BYTES = 32 << 10;
    private static final int MESSAGES = 2 * (HEAP_MEBIBYTES << 20) / BODY_BYTES;

    @Test
    @Tag("goal-bounded-memory")
    @Tag("goal-durability")
    void shouldDeliverAConfirmedBacklogOfTwiceTheHeapAfterAKill() throws Exception {
        try (BrokerProcess broker =
                BrokerProcess.probed(HEAP_MEBIBYTES).jvmOptions(ChildJvm.QUICK_JIT).temporaryData().start()) {
            Connection producer = RealClients.rabbitMq(broker).newConnection();
            Channel sending = producer.createChannel();
            sending.queueDeclare("backlog", true, false, false, null);
            sending.confirmSelect();
            for (long id = 0; id < MESSAGES; id++) {
                sending.basicPublish("", "backlog", ConfirmingProducer.properties(true),
                        VerifiableBody.of(id, BODY_BYTES));
            }
            sending.waitForConfirmsOrDie(TestDeadline.MILLIS);

            broker.restart();
            producer.abort();

            try (Connection consumer = RealClients.rabbitMq(broker).newConnection()) {
                Channel receiving = consumer.createChannel();
                assertThat(receiving.messageCount("backlog")).isEqualTo(MESSAGES);
                for (long id = 0; id < MESSAGES; id++) {
                    assertThat(VerifiableBody.read(receiving.basicGet("backlog", true).getBody())).isEqualTo(id);
                }
            }
            assertThat(broker.failedTasks()).isZero();
        }
    }
}
