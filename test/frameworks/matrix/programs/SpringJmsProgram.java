import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.artemis.jms.client.ActiveMQJMSConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;
import org.springframework.jms.support.JmsUtils;

/**
 * Spring's "Messaging with JMS", with a transacted listener as in Spring Boot. Options: library, non-persistent,
 * connection-per-send, follow-up, and client-ids for follow-ups on a second connection instead of the listener's session.
 */
final class SpringJmsProgram implements ProgramHost.Program {
    private final Jobs jobs;
    private final String queue;
    private final ConnectionFactory connections;
    private final CachingConnectionFactory cached;
    private final JmsTemplate template;

    SpringJmsProgram(Jobs jobs) {
        this.jobs = jobs;
        queue = jobs.get("queue");
        String address = "127.0.0.1:" + jobs.get("port");
        String user = jobs.get("vhost") + ":guest";
        connections = switch (jobs.get("library")) {
            case "qpid" -> new JmsConnectionFactory("guest", "guest", "amqp://" + address + "?amqp.vhost=" + jobs.get("vhost"));
            case "core" -> new ActiveMQJMSConnectionFactory("tcp://" + address, user, "guest");
            case "openwire" -> new ActiveMQConnectionFactory(user, "guest", "tcp://" + address);
            default -> throw new IllegalArgumentException("unknown library " + jobs.get("library"));
        };
        cached = jobs.get("library").equals("qpid") ? new ResetBetweenSends() : new CachingConnectionFactory(connections);
        template = new JmsTemplate(jobs.has("connection-per-send") ? connections : cached);
        template.setExplicitQosEnabled(jobs.has("non-persistent"));
        template.setDeliveryPersistent(!jobs.has("non-persistent"));
    }

    private static TextMessage message(Session session, String job) throws JMSException {
        TextMessage message = session.createTextMessage(job);
        message.setStringProperty("customer", Jobs.customer(job));
        return message;
    }

    private synchronized void publish(String job) {
        template.send(queue, session -> message(session, job));
    }

    private void publish(Session session, String job) {
        try (var producer = session.createProducer(session.createQueue(queue))) {
            producer.send(message(session, job));
        } catch (JMSException e) {
            throw JmsUtils.convertJmsAccessException(e);
        }
    }

    @Override
    public void send() throws InterruptedException {
        jobs.sendAll(this::publish);
    }

    @Override
    public Runnable work() {
        var container = new DefaultMessageListenerContainer();
        container.setConnectionFactory(connections);
        container.setDestinationName(queue);
        container.setSessionTransacted(true);
        if (jobs.has("client-ids")) {
            container.setClientId(jobs.get("library") + "-listener");
            cached.setClientId(jobs.get("library") + "-template");
        }
        container.setMessageListener((SessionAwareMessageListener<TextMessage>) (message, session) -> {
            jobs.process(message.getText(), jobs.has("client-ids") ? this::publish : job -> publish(session, job));
            jobs.record("done", Jobs.identifier(message.getText()));
        });
        container.afterPropertiesSet();
        container.start();
        return container::destroy;
    }

    @Override
    public void disconnect() {
        cached.destroy();
    }

    /**
     * Spring closes the cached connection when an asynchronous send is rejected. If another thread is closing a producer or a session
     * at that moment, Qpid JMS 2.7.0 can leave that thread waiting forever, although the broker has answered every frame.
     * This factory therefore delays the reset until {@code publish} has returned.
     */
    private final class ResetBetweenSends extends CachingConnectionFactory {
        ResetBetweenSends() {
            super(connections);
        }

        @Override
        public void onException(JMSException exception) {
            synchronized (SpringJmsProgram.this) {
                super.onException(exception);
            }
        }
    }
}
