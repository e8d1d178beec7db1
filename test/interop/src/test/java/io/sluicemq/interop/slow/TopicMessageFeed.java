package io.sluicemq.interop.slow;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * A producer of numbered, transient, confirmed topic messages and a fast subscriber, on separate connections. Used by
 * the test thread, except for the subscriber's deliveries and {@link #flow}.
 */
final class TopicMessageFeed {

    private static final AMQP.BasicProperties TEXT =
            new AMQP.BasicProperties.Builder().contentType("text/plain").deliveryMode(1).build();

    /** An upper bound for the fast subscriber's lag, including acknowledgements in flight. */
    static final int STEPS_AHEAD = 10;

    private final String topic;
    private final Channel channel;
    private final Channel fast;
    private final BlockingQueue<Integer> arrived = new LinkedBlockingQueue<>();
    private volatile int published;
    private volatile boolean stopping;
    private int seen;

    TopicMessageFeed(InteropFixture lab, String topic) throws Exception {
        this.topic = topic;
        channel = lab.connect().createChannel();
        channel.confirmSelect();
        fast = lab.connect().createChannel();
        String queue = fast.queueDeclare().getQueue();
        fast.queueBind(queue, "amq.topic", topic);
        fast.basicQos(100);
        fast.basicConsume(queue, false, Map.of(), new DefaultConsumer(fast) {
            @Override
            public void handleDelivery(String tag, Envelope envelope, AMQP.BasicProperties properties, byte[] body)
                    throws IOException {
                arrived.add(Integer.valueOf(new String(body, StandardCharsets.UTF_8)));
                fast.basicAck(envelope.getDeliveryTag(), false);
            }
        });
    }

    /** Returns the number of confirmed messages. */
    int published() {
        return published;
    }

    private void publish() throws IOException, InterruptedException {
        channel.basicPublish("amq.topic", topic, TEXT, Integer.toString(published).getBytes(StandardCharsets.UTF_8));
        assertThat(channel.waitForConfirms()).as("message %s is confirmed", published).isTrue();
        published++;
    }

    /** Publishes messages in lockstep with the fast subscriber. */
    void step(int count) throws Exception {
        for (int i = 0; i < count; i++) {
            publish();
            shouldHaveArrived();
            if (seen % STEPS_AHEAD == 0) {
                fast.exchangeDeclarePassive("amq.topic"); // a round trip flushes the acknowledgements
            }
        }
    }

    /** Publishes until the condition holds. */
    void until(String what, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + TestDeadline.NANOS;
        while (!condition.call()) {
            assertThat(System.nanoTime()).as("the time until " + what).isLessThan(end);
            step(1);
        }
    }

    /** Publishes on a background thread until {@link #stop}. */
    CompletableFuture<Void> flow() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        Thread.ofPlatform().daemon().name("feed").start(() -> {
            try {
                while (!stopping) {
                    publish();
                }
                done.complete(null);
            } catch (Throwable e) {
                done.completeExceptionally(e);
            }
        });
        return done;
    }

    void stop() {
        stopping = true;
    }

    /** Waits until the fast subscriber has received all messages, and checks their order. */
    void shouldHaveArrived() throws InterruptedException {
        for (; seen < published; seen++) {
            assertThat(arrived.poll(TestDeadline.SECONDS, TimeUnit.SECONDS)).as("the fast subscriber's messages")
                    .isEqualTo(seen);
        }
    }
}
