package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import io.sluicemq.testkit.ManualLoopGroup;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The routing work in one iteration of a loop must stay short, however many queues hold dead letters. */
class DeadLetterSlicingTest {

    private static final int QUEUES = 60;

    private record CostlyFilter(String text, AtomicInteger evaluations) implements MessageFilter {
        @Override
        public boolean matches(Message message) {
            evaluations.incrementAndGet();
            TouchedEntries.add(1000); // a millisecond of the simulated clock
            return true;
        }

        @Override
        public long cost(MessageProperties properties) {
            return SlicedEvaluation.MAX_IMMEDIATE_COST / 2;
        }
    }

    /** Its estimate is correct for compiled code. */
    private record SlowFilter(String text, Runnable onEvaluation) implements MessageFilter {
        @Override
        public boolean matches(Message message) {
            onEvaluation.run();
            return true;
        }

        @Override
        public long cost(MessageProperties properties) {
            return 100;
        }
    }

    @Test
    void shouldRouteFewerDeadLettersInAnIterationIfTheyTakeLongerThanEstimated() {
        int messages = 300;
        AtomicInteger evaluations = new AtomicInteger();
        AtomicReference<ManualLoopGroup> loops = new AtomicReference<>();
        JournaledTestBroker broker = JournaledTestBroker
                .open(new JournaledTestBroker.Setup(1).withFilters(text -> new SlowFilter(text, () -> {
                    evaluations.incrementAndGet();
                    loops.get().passTime(TimeUnit.MICROSECONDS.toNanos(200));
                })));
        loops.set(broker.loops);
        TestClient client = broker.connect(0);
        client.declaresDurable("target", Map.of());
        holdDeadLetters(client, "source", messages);
        BindingSpec binding = new BindingSpec("amq.fanout", "target", false, "", Map.of(BindingFilter.SELECTOR, "any"));

        client.<Void>asksLater(reply -> client.client.topology().bind(binding, reply));

        for (int i = 0; i < 10 * messages; i++) {
            int before = evaluations.get();
            broker.loops.get(0).runIteration();
            broker.workers.runAll();
            assertThat(evaluations.get() - before).as("evaluations in iteration %d", i).isLessThanOrEqualTo(45);
        }
        broker.settle();
        assertThat(client.depth("target")).isEqualTo(messages);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 5})
    void shouldRouteFewHeldDeadLettersInEachIterationAfterABind(int messagesPerQueue) {
        AtomicInteger evaluations = new AtomicInteger();
        JournaledTestBroker broker = JournaledTestBroker
                .open(new JournaledTestBroker.Setup(2).withFilters(text -> new CostlyFilter(text, evaluations)));
        TestClient client = broker.connect(0);
        client.declaresDurable("target", Map.of());
        for (int i = 0; i < QUEUES; i++) {
            holdDeadLetters(client, "source" + i, messagesPerQueue);
        }
        BindingSpec binding = new BindingSpec("amq.fanout", "target", false, "", Map.of(BindingFilter.SELECTOR, "any"));
        int messages = QUEUES * messagesPerQueue;

        client.<Void>asksLater(reply -> client.client.topology().bind(binding, reply));

        for (int i = 0; i < 10 * messages; i++) {
            int before = evaluations.get();
            broker.loops.get(i % 2).runIteration();
            broker.workers.runAll();
            assertThat(evaluations.get() - before).as("evaluations in iteration %d", i).isLessThanOrEqualTo(6);
        }
        assertThat(evaluations).hasValue(messages);
        broker.settle();
        assertThat(client.depth("target")).isEqualTo(messages);
    }

    private static void holdDeadLetters(TestClient client, String queue, int count) {
        client.declaresDurable(queue,
                Map.of("x-dead-letter-exchange", "amq.fanout", "x-dead-letter-strategy", "at-least-once"));
        for (int i = 0; i < count; i++) {
            client.publishes(TestBroker.persistent("", queue, "m"));
            Delivery delivery = client.gets(queue);
            client.does(() -> delivery.settle(Delivery.Outcome.REJECTED));
        }
    }
}
