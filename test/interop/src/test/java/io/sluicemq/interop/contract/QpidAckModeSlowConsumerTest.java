package io.sluicemq.interop.contract;

import static org.apache.qpid.jms.Session.NO_ACKNOWLEDGE;
import static org.apache.qpid.jms.Session.PRE_ACKNOWLEDGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.qpid.QpidClient;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.jms.Connection;
import javax.jms.JMSException;
import javax.jms.MessageConsumer;
import javax.jms.Session;
import org.apache.qpid.client.AMQSession;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Slow consumers in the two acknowledgement modes that only Qpid JMS 0-x has. Before AMQP 0-10, NO_ACKNOWLEDGE has no
 * prefetch limit, and only a listener makes the client stop the flow.
 */
class QpidAckModeSlowConsumerTest {

    @AutoClose
    private static final ContractBroker BROKER = new ContractBroker();

    @ParameterizedTest
    @CsvSource({
        "0-8," + PRE_ACKNOWLEDGE,
        "0-9," + PRE_ACKNOWLEDGE,
        "0-91," + PRE_ACKNOWLEDGE,
        "0-10," + PRE_ACKNOWLEDGE,
        "0-10," + NO_ACKNOWLEDGE
    })
    @Tag("example-slow-consumer")
    void shouldDisconnectASlowSubscriber(String version, int mode) throws Exception {
        Connection connection = connect(version, mode);
        BlockingQueue<JMSException> problems = QpidClient.problems(connection);
        connection.start();
        Session session = connection.createSession(false, mode);
        MessageConsumer consumer = session.createConsumer(session.createTopic("BURL:topic://amq.topic/prices/"));
        publish();
        assertThat(consumer.receive(TestDeadline.MILLIS)).isNotNull();

        expectDisconnection(problems);
        close(connection);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0-8", "0-9", "0-91"})
    @Tag("full")
    void shouldDisconnectASlowListenerThatSuspendsItsChannel(String version) throws Exception {
        Connection connection = connect(version, NO_ACKNOWLEDGE);
        BlockingQueue<JMSException> problems = QpidClient.problems(connection);
        connection.start();
        AMQSession<?, ?> session = (AMQSession<?, ?>) connection.createSession(false, NO_ACKNOWLEDGE);
        CountDownLatch resume = new CountDownLatch(1);
        session.createConsumer(session.createTopic("BURL:topic://amq.topic/prices/"))
                .setMessageListener(_ -> {
                    try {
                        resume.await();
                    } catch (InterruptedException sessionClosed) {
                        Thread.currentThread().interrupt();
                    }
                });
        try {
            publish();
            InteropFixture.until("suspended", session::isSuspended);
            session.sendSuspendChannel(true); // returns once the broker has stopped the flow
            publish();

            expectDisconnection(problems);
        } finally {
            resume.countDown();
        }
        close(connection);
    }

    /** The client stops and restarts the flow as its buffer fills and drains. */
    @Test
    @Tag("full")
    void shouldDisconnectASlowListenerWithoutAcknowledgementsOnAmqp010() throws Exception {
        Connection connection = connect("0-10", NO_ACKNOWLEDGE, 10);
        BlockingQueue<JMSException> problems = QpidClient.problems(connection);
        connection.start();
        Session session = connection.createSession(false, NO_ACKNOWLEDGE);
        CountDownLatch resume = new CountDownLatch(1);
        session.createConsumer(session.createTopic("BURL:topic://amq.topic/prices/"))
                .setMessageListener(_ -> {
                    try {
                        resume.await(ShortWait.millis(2_000), TimeUnit.MILLISECONDS);
                    } catch (InterruptedException sessionClosed) {
                        Thread.currentThread().interrupt();
                    }
                });
        try {
            publish();
            expectDisconnection(problems);
        } finally {
            resume.countDown();
        }
        close(connection);
    }

    /** The client buffers without a limit and sends nothing, so it looks like a fast consumer. */
    @ParameterizedTest
    @ValueSource(strings = {"0-8", "0-9", "0-91"})
    @Tag("full")
    void shouldRetainNothingForAReceiverThatGivesNoFeedback(String version) throws Exception {
        Connection connection = connect(version, NO_ACKNOWLEDGE);
        try {
            connection.start();
            Session session = connection.createSession(false, NO_ACKNOWLEDGE);
            MessageConsumer consumer = session.createConsumer(session.createTopic("BURL:topic://amq.topic/prices/"));
            publish();
            assertThat(consumer.receive(TestDeadline.MILLIS)).isNotNull();
            InteropFixture.until("the queue is empty", () -> BROKER.server().counters().readyMessages()
                    + BROKER.server().counters().unsettledMessages() == 0);
        } finally {
            connection.close();
        }
    }

    private static Connection connect(String version, int mode) throws Exception {
        return connect(version, mode, 2);
    }

    private static Connection connect(String version, int mode, int prefetch) throws Exception {
        BROKER.addressSettings(List.of());
        return QpidClient.openUrl(
                "amqp://" + ContractBroker.USER + ":" + ContractBroker.PASSWORD + "@" + version + mode
                        + "/?maxprefetch='" + prefetch + "'&brokerlist='tcp://127.0.0.1:" + BROKER.port()
                        + "?sasl_mechs='PLAIN''",
                version);
    }

    /** Far more than the prefetch: on AMQP 0-10, the client's racing suspend and resume can enlarge its window. */
    private static void publish() throws Exception {
        for (int i = 0; i < 400; i++) {
            BROKER.admin().basicPublish("amq.topic", "prices", null, new byte[1]);
        }
    }

    private static void expectDisconnection(BlockingQueue<JMSException> problems) throws Exception {
        BROKER.addressSettings(List.of(AddressOptions.match("#")
                .slowConsumer(SlowConsumerOptions.policy(SlowConsumerPolicy.DELETE)
                        .messageCount(5)
                        .checkPeriod(Duration.ofMillis(100)))));

        JMSException error = problems.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(error).hasMessageContaining("Consuming too slow.");
        assertThat(error.getErrorCode()).isEqualTo("506");
    }

    private static void close(Connection connection) {
        try {
            connection.close();
        } catch (JMSException repeated) {
            assertThat(repeated).hasStackTraceContaining("Consuming too slow.");
        }
    }
}
