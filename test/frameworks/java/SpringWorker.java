import jakarta.jms.ConnectionFactory;
import jakarta.jms.TextMessage;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.artemis.jms.client.ActiveMQJMSConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.amqp.core.AnonymousQueue;
import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.FanoutExchange;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.core.MessageListener;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jms.core.JmsMessagingTemplate;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;

/** A worker and client on Spring AMQP or Spring JMS; see scenario.py. The argument names the client library. */
public final class SpringWorker {
    private final GenericApplicationContext context = new GenericApplicationContext();

    public static void main(String[] arguments) {
        String broker = System.getenv("BROKER");
        var worker = new SpringWorker();
        switch (arguments[0]) {
            case "rabbitmq" -> worker.runAmqp(new CachingConnectionFactory(URI.create("amqp://" + broker)));
            case "qpid" -> worker.runJms(new JmsConnectionFactory("guest", "guest", "amqp://" + broker));
            case "artemis" -> worker.runJms(new ActiveMQJMSConnectionFactory("tcp://" + broker, "guest", "guest"));
            case "activemq" -> worker.runJms(new ActiveMQConnectionFactory("guest", "guest", "tcp://" + broker));
            default -> throw new IllegalArgumentException("unknown library " + arguments[0]);
        }
    }

    private void runAmqp(CachingConnectionFactory connections) {
        connections.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.SIMPLE);
        var template = new RabbitTemplate(connections);
        template.setReplyTimeout(WorkerEvents.REPLY_TIMEOUT_MILLIS);
        var news = new FanoutExchange("news");
        var subscription = new AnonymousQueue();
        context.registerBean(RabbitAdmin.class, () -> new RabbitAdmin(connections));
        context.registerBean(Declarables.class, () -> new Declarables(
                new Queue("tasks"), new Queue("requests"), news, subscription, BindingBuilder.bind(subscription).to(news)));
        listen(connections, "tasks", message -> WorkerEvents.work(text(message)));
        listen(connections, subscription.getName(), message -> WorkerEvents.record("heard", text(message)));
        listen(connections, "requests", request -> template.convertAndSend(
                request.getMessageProperties().getReplyTo(), (Object) WorkerEvents.replyTo(text(request)), reply -> {
                    reply.getMessageProperties().setCorrelationId(request.getMessageProperties().getCorrelationId());
                    return reply;
                }));
        context.refresh();
        WorkerEvents.serveCommands(
                id -> template.invoke(channel -> {
                    channel.convertAndSend("tasks", id);
                    channel.waitForConfirmsOrDie(WorkerEvents.REPLY_TIMEOUT_MILLIS);
                    return null;
                }),
                id -> template.convertAndSend("news", "", id),
                id -> (String) template.convertSendAndReceive("requests", id));
    }

    private static String text(Message message) {
        return new String(message.getBody(), StandardCharsets.UTF_8);
    }

    private void listen(CachingConnectionFactory connections, String queue, MessageListener listener) {
        var container = new SimpleMessageListenerContainer(connections);
        container.setQueueNames(queue);
        container.setMessageListener(listener);
        context.registerBean(queue, SimpleMessageListenerContainer.class, () -> container);
    }

    /** As in Spring Boot, the templates share a cached connection, and each listener is transacted and has its own. */
    private void runJms(ConnectionFactory connections) {
        listen(connections, "tasks", false, (message, session) -> WorkerEvents.work(message.getText()));
        listen(connections, "news", true, (message, session) -> WorkerEvents.record("heard", message.getText()));
        listen(connections, "requests", false, (request, session) -> {
            try (var producer = session.createProducer(request.getJMSReplyTo())) {
                producer.send(session.createTextMessage(WorkerEvents.replyTo(request.getText())));
            }
        });
        context.refresh();
        var cached = new org.springframework.jms.connection.CachingConnectionFactory(connections);
        var queues = new JmsMessagingTemplate(cached);
        queues.getJmsTemplate().setReceiveTimeout(WorkerEvents.REPLY_TIMEOUT_MILLIS);
        var topics = new JmsTemplate(cached);
        topics.setPubSubDomain(true);
        WorkerEvents.serveCommands(
                id -> queues.convertAndSend("tasks", id),
                id -> topics.convertAndSend("news", id),
                id -> queues.convertSendAndReceive("requests", id, String.class));
    }

    private void listen(ConnectionFactory connections, String name, boolean topic, SessionAwareMessageListener<TextMessage> listener) {
        var container = new DefaultMessageListenerContainer();
        container.setConnectionFactory(connections);
        container.setDestinationName(name);
        container.setPubSubDomain(topic);
        container.setSessionTransacted(true);
        container.setMessageListener(listener);
        context.registerBean(name, DefaultMessageListenerContainer.class, () -> container);
    }
}
