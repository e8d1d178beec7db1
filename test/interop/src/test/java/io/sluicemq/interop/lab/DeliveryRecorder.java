package io.sluicemq.interop.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Envelope;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A consumer that queues deliveries in order for the test thread. */
public final class DeliveryRecorder extends DefaultConsumer {

    private final BlockingQueue<Delivery> arrived = new LinkedBlockingQueue<>();
    private final CountDownLatch cancelled = new CountDownLatch(1);
    private String tag;

    public DeliveryRecorder(Channel channel) {
        super(channel);
    }

    @Override
    public void handleDelivery(String tag, Envelope envelope, AMQP.BasicProperties properties, byte[] body) {
        arrived.add(new Delivery(envelope, properties, body));
    }

    @Override
    public void handleCancel(String tag) {
        cancelled.countDown();
    }

    DeliveryRecorder open(String queue, boolean autoAck, Map<String, Object> arguments) throws IOException {
        tag = getChannel().basicConsume(queue, autoAck, arguments, this);
        return this;
    }

    /** Returns the consumer tag; {@link #getConsumerTag} is set only asynchronously. */
    public String tag() {
        return tag;
    }

    /** Waits for the next delivery. */
    public Delivery next() throws InterruptedException {
        Delivery delivery = arrived.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(delivery).as("a delivery within 30 s").isNotNull();
        return delivery;
    }

    /** Waits for the next delivery and returns its body. */
    public String nextBody() throws InterruptedException {
        return text(next());
    }

    /** Waits for the next deliveries. */
    public List<Delivery> next(int count) throws InterruptedException {
        List<Delivery> deliveries = new ArrayList<>(count);
        while (deliveries.size() < count) {
            deliveries.add(next());
        }
        return deliveries;
    }

    /** Waits for the next deliveries and returns their bodies. */
    public List<String> bodies(int count) throws InterruptedException {
        return next(count).stream().map(DeliveryRecorder::text).toList();
    }

    /** Returns the number of queued deliveries. */
    public int size() {
        return arrived.size();
    }

    /** Asserts that no delivery is queued after a round trip on the channel. */
    public void shouldBeEmpty() throws IOException {
        shouldHaveSize(0);
    }

    /** Asserts the number of queued deliveries after a round trip on the channel. */
    public void shouldHaveSize(int count) throws IOException {
        getChannel().exchangeDeclarePassive("amq.direct");
        assertThat(arrived).hasSize(count);
    }

    /** Waits for the broker to cancel the consumer. */
    public void shouldBeCancelled() throws InterruptedException {
        assertThat(cancelled.await(TestDeadline.SECONDS, TimeUnit.SECONDS)).as("cancelled by the broker within 30 s")
                .isTrue();
    }

    public static String text(Delivery delivery) {
        return new String(delivery.getBody(), StandardCharsets.UTF_8);
    }
}
