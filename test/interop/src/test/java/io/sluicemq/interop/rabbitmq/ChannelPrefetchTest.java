package io.sluicemq.interop.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumers whose prefetch limit applies to their whole channel, as that of Celery's workers does. */
@ExtendWith(InteropExtension.class)
class ChannelPrefetchTest {

    private record Task(Channel worker, long tag) {}

    private final BlockingQueue<Task> tasks = new LinkedBlockingQueue<>();

    private Channel worker(InteropFixture lab, String product, int prefetch, int priority, String... queues)
            throws Exception {
        Map<String, Object> properties = product.equals("oslo")
                ? Map.of("product", "py-amqp", "connection_name", "nova-conductor:7:" + UUID.randomUUID())
                : Map.of("product", product);
        Channel channel = lab.connect(factory -> factory.setClientProperties(properties)).createChannel();
        channel.basicQos(prefetch, product.equals("global"));
        for (String queue : queues) {
            channel.basicConsume(queue, false, Map.of("x-priority", priority),
                    (_, message) -> tasks.add(new Task(channel, message.getEnvelope().getDeliveryTag())), _ -> {});
        }
        // The first round trip to a queue follows the recall of its credit, and the second follows the new grant.
        for (int i = 0; i < 2 * queues.length; i++) {
            channel.queueDeclarePassive(queues[i % queues.length]);
        }
        return channel;
    }

    private Task next() throws InterruptedException {
        return Objects.requireNonNull(tasks.poll(TestDeadline.SECONDS, TimeUnit.SECONDS), "no delivery");
    }

    private Channel call(InteropFixture lab, String queue) throws Exception {
        lab.send(queue, "call");
        Task task = next();
        task.worker.basicAck(task.tag, false);
        task.worker.queueDeclarePassive(queue);
        return task.worker;
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 4})
    void shouldTakeTurnsWithOtherConsumers(int prefetch, InteropFixture lab) throws Exception {
        String queue = lab.queue();
        for (String product : List.of("py-amqp", "global", "other")) {
            worker(lab, product, prefetch, 0, queue);
        }
        Map<Channel, Integer> calls = new HashMap<>();
        for (int i = 0; i < 30; i++) {
            calls.merge(call(lab, queue), 1, Integer::sum);
        }
        assertThat(calls.values()).containsExactly(10, 10, 10);
    }

    @Test
    void shouldSpreadABurstOverIdleWorkersOfSeveralQueues(InteropFixture lab) throws Exception {
        String[] queues = {lab.queue(), lab.queue()};
        for (int i = 0; i < 3; i++) {
            worker(lab, "global", 4, 0, queues);
        }
        for (String queue : queues) {
            lab.sendNumbers(queue, 1, 3);
            assertThat(List.of(next().worker, next().worker, next().worker)).doesNotHaveDuplicates();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"py-amqp", "oslo", "other"})
    void shouldLimitEachConsumerSeparatelyWhateverTheClientsName(String product, InteropFixture lab) throws Exception {
        String[] queues = {lab.queue(), lab.queue()};
        worker(lab, product, 1, 0, queues);
        for (String queue : queues) {
            lab.sendNumbers(queue, 1, 2);
            next();
            assertThat(lab.drain(queue)).containsExactly("2");
        }
    }

    @Test
    void shouldPreferAHigherPriority(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        worker(lab, "other", 1, 0, queue);
        Channel preferred = worker(lab, "global", 1, 5, queue);
        assertThat(List.of(call(lab, queue), call(lab, queue))).containsOnly(preferred);
    }

    @Test
    void shouldMoveTheCreditOfIdleConsumersToABusyOne(InteropFixture lab) throws Exception {
        String[] queues = {lab.queue(), lab.queue(), lab.queue()};
        Channel worker = worker(lab, "global", 2, 0, queues);
        for (String queue : queues) {
            lab.sendNumbers(queue, 1, 3);
            next();
            long last = next().tag;
            assertThat(lab.drain(queue)).containsExactly("3");
            worker.basicAck(last, true);
        }
    }
}
