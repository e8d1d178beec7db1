package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import jakarta.jms.BytesMessage;
import jakarta.jms.CompletionListener;
import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.Session;
import java.io.IOException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.JmsTopic;

/**
 * A broker as the clients of the isolation benchmark see it. They use Qpid JMS, because all brokers implement AMQP 1.0.
 *
 * @param rabbitMq whether the broker needs declared queues and the address format of RabbitMQ 4
 */
record IsolationEndpoint(int port, boolean rabbitMq) {

    private static final String FANOUT = "amq.fanout";

    static Connection connect(int port) throws JMSException {
        Connection connection =
                new JmsConnectionFactory(
                        "amqp://127.0.0.1:" + port + "?amqp.saslMechanisms=PLAIN&jms.closeTimeout=1000")
                        .createConnection("guest", "guest");
        connection.start();
        return connection;
    }

    Destination queue(String name) throws IOException, TimeoutException {
        return rabbitMq ? declare(name, false) : new JmsQueue(name);
    }

    Destination topic() {
        return new JmsTopic(rabbitMq ? "/exchanges/" + FANOUT : "prices");
    }

    /** Returns a source of the messages of {@link #topic} that ends with its consumer. */
    Destination subscription(String name) throws IOException, TimeoutException {
        return rabbitMq ? declare(name, true) : topic();
    }

    private Destination declare(String name, boolean subscription) throws IOException, TimeoutException {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        try (var connection = factory.newConnection()) {
            Channel channel = connection.createChannel();
            channel.queueDeclare(name, true, false, subscription, null);
            if (subscription) {
                channel.queueBind(name, FANOUT, "");
            }
        }
        return new JmsQueue("/queues/" + name);
    }

    static Message message(Session session, int bodyBytes) throws JMSException {
        BytesMessage message = session.createBytesMessage();
        message.writeBytes(new byte[bodyBytes]);
        return message;
    }

    /** Returns a listener for which a refused message is one that is never confirmed. */
    static CompletionListener onConfirm(Runnable action) {
        return new CompletionListener() {
            @Override
            public void onCompletion(Message message) {
                action.run();
            }

            @Override
            public void onException(Message message, Exception refusal) {}
        };
    }

    /** Waits until {@link System#nanoTime} has reached the given value. */
    static void waitUntil(long nanos) {
        while (nanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(nanos - System.nanoTime());
        }
    }
}
