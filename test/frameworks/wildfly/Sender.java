import jakarta.annotation.Resource;
import jakarta.ejb.EJBException;
import jakarta.ejb.Stateless;
import jakarta.ejb.TransactionAttribute;
import jakarta.ejb.TransactionAttributeType;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import jakarta.jms.TextMessage;

@Stateless
public class Sender {
    @Resource(lookup = "java:/jms/broker")
    ConnectionFactory pool;

    public void send(Destination destination, String text) {
        try (Connection connection = pool.createConnection()) {
            Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
            session.createProducer(destination).send(session.createTextMessage(text));
        } catch (JMSException e) {
            throw new EJBException(e);
        }
    }

    @TransactionAttribute(TransactionAttributeType.NOT_SUPPORTED)
    public String call(String text) {
        try (Connection connection = pool.createConnection()) {
            Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
            Message request = session.createTextMessage(text);
            TemporaryQueue replies = session.createTemporaryQueue();
            request.setJMSReplyTo(replies);
            session.createProducer(Jndi.lookUp("jms/requests")).send(request);
            connection.start();
            try (var consumer = session.createConsumer(replies)) {
                return consumer.receive(WorkerEvents.REPLY_TIMEOUT_MILLIS) instanceof TextMessage reply ? reply.getText() : null;
            } finally {
                replies.delete(); // the pooled connection stays open
            }
        } catch (JMSException e) {
            throw new EJBException(e);
        }
    }
}
