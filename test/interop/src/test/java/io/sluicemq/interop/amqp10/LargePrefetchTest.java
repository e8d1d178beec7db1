package io.sluicemq.interop.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.campaign.HeapMeasuredBroker;
import jakarta.jms.BytesMessage;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import java.nio.ByteBuffer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumers with their clients' default prefetch hold more unacknowledged bytes than the broker has heap. */
@Timeout(120)
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+", disabledReason = "needs a broker with a small heap")
class LargePrefetchTest {

    private static final int HEAP_MIB = 96;
    private static final int COUNT = 400;
    private static final int BODY_BYTES = 300 << 10;

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldDeliverEverythingAndConfirmOtherPublishes(boolean persistent) throws Exception {
        try (HeapMeasuredBroker process = HeapMeasuredBroker.startWithHeap(HEAP_MIB)) {
            String uri = "amqp://127.0.0.1:" + process.broker().port();
            ConnectionFactory factory = new ConnectionFactory();
            factory.setUri(uri);
            try (Connection publishing = factory.newConnection()) {
                Channel publisher = publishing.createChannel();
                publisher.confirmSelect();
                publisher.queueDeclare("work", true, false, false, null);
                publisher.queueDeclare("results", false, false, false, null);
                AMQP.BasicProperties properties =
                        persistent ? MessageProperties.PERSISTENT_BASIC : MessageProperties.BASIC;
                for (int i = 0; i < COUNT; i++) {
                    publisher.basicPublish("", "work", properties, ByteBuffer.allocate(BODY_BYTES).putInt(i).array());
                }
                publisher.waitForConfirmsOrDie();

                receiveAndRequeue(factory, publisher);
                receiveAndAcknowledge(uri, publisher);
                assertThat(publisher.messageCount("work")).isZero();
            }
        }
    }

    private static void receiveAndRequeue(ConnectionFactory factory, Channel publisher) throws Exception {
        try (Connection connection = factory.newConnection()) {
            BlockingQueue<Integer> numbers = new LinkedBlockingQueue<>();
            connection.createChannel().basicConsume("work", false,
                    (tag, delivery) -> numbers.add(ByteBuffer.wrap(delivery.getBody()).getInt()), tag -> {});
            for (int i = 0; i < COUNT; i++) {
                assertThat(numbers.take()).isEqualTo(i);
                publishResult(publisher);
            }
        }
    }

    private static void receiveAndAcknowledge(String uri, Channel publisher) throws Exception {
        try (var connection = new JmsConnectionFactory("guest", "guest", uri).createConnection()) {
            connection.start();
            Session session = connection.createSession(Session.CLIENT_ACKNOWLEDGE);
            MessageConsumer consumer = session.createConsumer(session.createQueue("work"));
            for (int i = 0; i < COUNT; i++) {
                BytesMessage message = (BytesMessage) consumer.receive();
                assertThat(message.readInt()).isEqualTo(i);
                publishResult(publisher);
                if (i == COUNT - 1) {
                    message.acknowledge();
                }
            }
        }
    }

    private static void publishResult(Channel publisher) throws Exception {
        publisher.basicPublish("", "results", null, new byte[10]);
        publisher.waitForConfirmsOrDie();
    }
}
