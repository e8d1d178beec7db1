package example;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.util.Collections;
import java.util.Enumeration;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.config.DefaultJmsListenerContainerFactory;
import org.springframework.jms.connection.JmsTransactionManager;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.messaging.handler.annotation.SendTo;
import org.springframework.transaction.support.TransactionTemplate;

/** An ordinary Spring JMS application, with nothing specific to a broker. It fails on an unexpected result. */
@SpringBootApplication(proxyBeanMethods = false)
public class OrdersApplication implements CommandLineRunner {

    private static final long TIMEOUT_MILLIS = 30_000;
    private static final CountDownLatch SUBSCRIBED = new CountDownLatch(2);

    private final ConnectionFactory connections;
    private final JmsTemplate jms;

    OrdersApplication(ConnectionFactory connections, JmsTemplate jms) {
        this.connections = connections;
        this.jms = jms;
        jms.setReceiveTimeout(TIMEOUT_MILLIS);
    }

    public static void main(String[] arguments) {
        SpringApplication.run(OrdersApplication.class, arguments).close();
    }

    /** Topic listeners subscribe in the background, and would miss a message that is published earlier. */
    @Bean
    static DefaultJmsListenerContainerFactory topics(ConnectionFactory connections) {
        var factory = new DefaultJmsListenerContainerFactory() {
            @Override
            protected DefaultMessageListenerContainer createContainerInstance() {
                return new DefaultMessageListenerContainer() {
                    @Override
                    protected MessageConsumer createListenerConsumer(Session session) throws JMSException {
                        MessageConsumer consumer = super.createListenerConsumer(session);
                        SUBSCRIBED.countDown();
                        return consumer;
                    }
                };
            }
        };
        factory.setConnectionFactory(connections);
        factory.setPubSubDomain(true);
        factory.setReplyPubSubDomain(false);
        return factory;
    }

    @JmsListener(destination = "orders", concurrency = "2-4")
    @SendTo("invoices")
    String invoice(Map<String, Object> order) {
        return order.get("quantity") + " " + order.get("item");
    }

    @JmsListener(destination = "requests")
    String reply(String request) {
        return request.toUpperCase(Locale.ROOT);
    }

    @JmsListener(destination = "news", containerFactory = "topics")
    @JmsListener(destination = "news", containerFactory = "topics", selector = "JMSPriority = 4")
    @SendTo("headlines")
    String read(String news) {
        return news;
    }

    /** The send joins the listener's transaction, so the exception rolls it back. */
    @JmsListener(destination = "payments")
    void pay(Message payment, Session session) throws JMSException {
        try (var producer = session.createProducer(session.createQueue("receipts"))) {
            producer.send(session.createTextMessage("attempt " + payment.getIntProperty("JMSXDeliveryCount")));
        }
        if (!payment.getJMSRedelivered()) {
            throw new IllegalStateException("The first attempt fails on purpose.");
        }
    }

    @Override
    public void run(String... arguments) throws Exception {
        String large = "x".repeat(1 << 20);
        jms.convertAndSend("greetings", "hello");
        jms.convertAndSend("greetings", large);
        int browsed = jms.browse("greetings", (session, browser) -> count(browser.getEnumeration()));
        check("browsing", 2, browsed);
        check("JmsTemplate", "hello", jms.receiveAndConvert("greetings"));
        check("large message", true, large.equals(jms.receiveAndConvert("greetings")));

        jms.convertAndSend("orders", Map.of("item", "apples", "quantity", 3));
        check("@JmsListener", "3 apples", jms.receiveAndConvert("invoices"));

        for (int i = 1; i <= 3; i++) {
            String request = "ping " + i;
            Message reply = jms.sendAndReceive("requests", session -> session.createTextMessage(request));
            check("request and reply " + i, "PING " + i, reply instanceof TextMessage text ? text.getText() : reply);
        }

        check("subscribing", true, SUBSCRIBED.await(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS));
        JmsTemplate publisher = new JmsTemplate(connections);
        publisher.setPubSubDomain(true);
        publisher.convertAndSend("news", "sale");
        check("first subscriber", "sale", jms.receiveAndConvert("headlines"));
        check("second subscriber", "sale", jms.receiveAndConvert("headlines"));

        TransactionTemplate transaction = new TransactionTemplate(new JmsTransactionManager(connections));
        transaction.executeWithoutResult(status -> {
            jms.convertAndSend("ledger", "rolled back");
            status.setRollbackOnly();
        });
        transaction.executeWithoutResult(status -> jms.convertAndSend("ledger", "committed"));
        check("transactions", "committed", jms.receiveAndConvert("ledger"));

        jms.convertAndSend("payments", "10 EUR");
        check("listener rollback", "attempt 2", jms.receiveAndConvert("receipts"));
    }

    private static int count(Enumeration<?> messages) {
        return Collections.list(messages).size();
    }

    private static void check(String feature, Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new IllegalStateException(feature + ": expected " + expected + " but got " + actual);
        }
        System.out.println("passed: " + feature);
    }
}
