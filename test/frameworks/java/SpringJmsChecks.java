import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.Message;
import jakarta.jms.TextMessage;
import java.net.URI;
import java.util.Collections;
import java.util.Enumeration;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.artemis.jms.client.ActiveMQJMSConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.connection.JmsTransactionManager;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;
import org.springframework.transaction.support.TransactionTemplate;

/** Spring JMS on one JMS client. Destination names start with the client's name. */
final class SpringJmsChecks {
    private final String client;
    private final ConnectionFactory connections;
    private final CachingConnectionFactory cached;
    private final JmsTemplate template;

    private SpringJmsChecks(String client, ConnectionFactory connections) {
        this.client = client;
        this.connections = connections;
        cached = new CachingConnectionFactory(connections);
        cached.setCacheConsumers(false); // a cached consumer would keep the messages that it has prefetched
        template = new JmsTemplate(cached);
        template.setReceiveTimeout(FrameworkChecks.TIMEOUT_MILLIS);
    }

    static void runWithEachClient(URI broker) throws InterruptedException {
        String tcp = "tcp://" + broker.getAuthority();
        new SpringJmsChecks("qpid", new JmsConnectionFactory("guest", "guest", broker)).run();
        new SpringJmsChecks("artemis", new ActiveMQJMSConnectionFactory(tcp, "guest", "guest")).run();
        new SpringJmsChecks("activemq", new ActiveMQConnectionFactory("guest", "guest", tcp)).run();
    }

    private void run() throws InterruptedException {
        check("JmsTemplate converts, browses and selects", this::sendAndReceive);
        check("DefaultMessageListenerContainer", this::concurrentListeners);
        check("JmsTransactionManager commits and rolls back", this::transactionManager);
        check("transacted listener rolls back", this::transactedListener);
        check("request/reply", this::requestReply);
        check("durable subscription", this::durableSubscription);
        cached.destroy();
    }

    private void check(String name, FrameworkChecks.Check check) throws InterruptedException {
        FrameworkChecks.check("spring-jms (" + client + "): " + name, check);
    }

    private DefaultMessageListenerContainer container(String destination, SessionAwareMessageListener<TextMessage> listener) {
        var container = new DefaultMessageListenerContainer();
        container.setConnectionFactory(connections);
        container.setDestinationName(destination);
        container.setMessageListener(listener);
        return container;
    }

    private static AutoCloseable start(DefaultMessageListenerContainer container) {
        container.afterPropertiesSet();
        container.start();
        await().until(container::isRegisteredWithDestination);
        return container::destroy;
    }

    private void sendAndReceive() {
        String queue = client + ".template";
        template.convertAndSend(queue, "text");
        template.convertAndSend(queue, Map.of("quantity", 2));
        template.convertAndSend(queue, new byte[] {1, 2}, message -> {
            message.setStringProperty("kind", "bytes");
            return message;
        });
        Integer browsed = template.browse(queue, (session, browser) -> {
            Enumeration<?> messages = browser.getEnumeration();
            return Collections.list(messages).size();
        });
        assertThat(browsed).isEqualTo(3);
        assertThat(template.receiveSelectedAndConvert(queue, "kind = 'bytes'")).isEqualTo(new byte[] {1, 2});
        assertThat(template.receiveAndConvert(queue)).isEqualTo("text");
        assertThat(template.receiveAndConvert(queue)).isEqualTo(Map.of("quantity", 2));
    }

    private void concurrentListeners() throws Exception {
        String queue = client + ".listeners";
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        var container = container(queue, (message, session) -> received.add(message.getText()));
        container.setConcurrency("2-4");
        try (var listening = start(container)) {
            Set<String> outstanding = new HashSet<>();
            for (int i = 0; i < 200; i++) {
                outstanding.add("message " + i);
                template.convertAndSend(queue, "message " + i);
            }
            while (!outstanding.isEmpty()) {
                assertThat(outstanding.remove(FrameworkChecks.next(received))).as("a new message arrives").isTrue();
            }
        }
        assertEmpty(queue);
    }

    private void assertEmpty(String queue) {
        template.convertAndSend(queue, "marker");
        assertThat(template.receiveAndConvert(queue)).isEqualTo("marker");
    }

    private void transactionManager() {
        String queue = client + ".transactions";
        var transaction = new TransactionTemplate(new JmsTransactionManager(cached));
        transaction.executeWithoutResult(status -> {
            template.convertAndSend(queue, "rolled back");
            status.setRollbackOnly();
        });
        transaction.executeWithoutResult(status -> template.convertAndSend(queue, "committed"));
        transaction.executeWithoutResult(status -> {
            assertThat(template.receiveAndConvert(queue)).isEqualTo("committed");
            status.setRollbackOnly();
        });
        transaction.executeWithoutResult(status -> assertThat(template.receiveAndConvert(queue)).isEqualTo("committed"));
        assertEmpty(queue);
    }

    private void transactedListener() throws Exception {
        String in = client + ".in";
        String out = client + ".out";
        var container = container(in, (message, session) -> {
            try (var producer = session.createProducer(session.createQueue(out))) {
                producer.send(session.createTextMessage("attempt " + message.getIntProperty("JMSXDeliveryCount")));
            }
            if (!message.getJMSRedelivered()) {
                throw new IllegalStateException("roll back");
            }
        });
        container.setSessionTransacted(true);
        try (var listening = start(container)) {
            template.convertAndSend(in, "order");
            assertThat(template.receiveAndConvert(out)).isEqualTo("attempt 2");
        }
        assertEmpty(in);
    }

    private void requestReply() throws Exception {
        String queue = client + ".requests";
        try (var listening = start(container(queue, (request, session) -> {
            try (var producer = session.createProducer(request.getJMSReplyTo())) {
                producer.send(session.createTextMessage(request.getText().toUpperCase(Locale.ROOT)));
            }
        }))) {
            for (String text : new String[] {"first", "second"}) {
                Message reply = template.sendAndReceive(queue, session -> session.createTextMessage(text));
                assertThat(((TextMessage) reply).getText()).isEqualTo(text.toUpperCase(Locale.ROOT));
            }
        }
    }

    private void durableSubscription() throws Exception {
        String topic = client + ".prices";
        var publisher = new JmsTemplate(cached);
        publisher.setPubSubDomain(true);
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        try (var listening = subscribe(topic, received)) {
            publisher.convertAndSend(topic, "online");
            assertThat(FrameworkChecks.next(received)).isEqualTo("online");
        }
        publisher.convertAndSend(topic, "offline");
        try (var listening = subscribe(topic, received)) {
            assertThat(FrameworkChecks.next(received)).isEqualTo("offline");
        }
    }

    private AutoCloseable subscribe(String topic, BlockingQueue<String> received) {
        var container = container(topic, (message, session) -> received.add(message.getText()));
        container.setPubSubDomain(true);
        container.setClientId(client);
        container.setDurableSubscriptionName("prices");
        return start(container);
    }
}
