package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.lab.InteropFixture;
import jakarta.jms.Connection;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import java.util.List;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.util.IdGenerator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** OpenWire clients choose their own connection IDs. */
class OpenWireUserIsolationTest {

    @AutoClose
    private static final ContractBroker BROKER = new ContractBroker();

    @Test
    void shouldNotTakeAnotherUsersSendForADuplicate() throws Exception {
        BROKER.admin().queueDeclare("writable.q", true, false, false, null);
        for (String user : List.of(ContractBroker.RESTRICTED_USER, ContractBroker.USER)) {
            ActiveMQConnectionFactory factory = new ActiveMQConnectionFactory(
                    "failover:(tcp://127.0.0.1:" + BROKER.server().amqpPort() + ")") {
                @Override
                protected synchronized IdGenerator getConnectionIdGenerator() {
                    return new IdGenerator() {
                        @Override
                        public synchronized String generateId() {
                            return "ID:same:1";
                        }
                    };
                }
            };
            try (Connection connection = factory.createConnection(user, ContractBroker.PASSWORD)) {
                Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
                session.createProducer(session.createQueue("writable.q")).send(session.createMessage());
            }
        }

        assertThat(BROKER.admin().messageCount("writable.q")).isEqualTo(2);
    }

    @Test
    void shouldAnnounceADeletionOnlyToClientsThatKnowTheName() throws Exception {
        ActiveMQConnectionFactory factory =
                new ActiveMQConnectionFactory("tcp://127.0.0.1:" + BROKER.server().amqpPort());
        try (Connection owner = factory.createConnection(ContractBroker.USER, ContractBroker.PASSWORD);
                ActiveMQConnection other = (ActiveMQConnection) factory.createConnection(ContractBroker.RESTRICTED_USER,
                        ContractBroker.PASSWORD)) {
            other.start();
            Session watching = other.createSession(false, Session.AUTO_ACKNOWLEDGE);
            MessageConsumer advisories = watching.createConsumer(watching.createTopic("ActiveMQ.Advisory.TempQueue"));
            Session session = owner.createSession(false, Session.AUTO_ACKNOWLEDGE);
            session.createTemporaryQueue().delete();
            TemporaryQueue known = session.createTemporaryQueue();
            Message request = session.createMessage();
            request.setJMSReplyTo(known);
            session.createProducer(session.createQueue("readable.q")).send(request);
            MessageConsumer requests = watching.createConsumer(watching.createQueue("readable.q"));
            assertThat(requests.receive(ContractFixture.TIMEOUT.toMillis())).isNotNull();
            assertThat(other.isDeleted((ActiveMQDestination) known)).isFalse();

            known.delete();

            InteropFixture.until("withdrawn", () -> other.isDeleted((ActiveMQDestination) known));
            assertThat(advisories.receiveNoWait()).isNull();
        }
    }
}
