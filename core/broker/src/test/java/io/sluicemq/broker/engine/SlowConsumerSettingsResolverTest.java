package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.SlowConsumerTestBroker.count;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.observe.metrics.SlowConsumerReporter;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.broker.settings.SlowConsumerTopicRules.TopicRule;
import io.sluicemq.testkit.CpuTime;
import io.sluicemq.testkit.LogCapture;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;

/** Resolution of a queue's slow consumer settings, and logging once per episode. */
class SlowConsumerSettingsResolverTest {

    private final SlowConsumerTestBroker at = new SlowConsumerTestBroker();

    @Test
    void shouldLogTheStartAndEndOfAnEpisodeOnce() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.NOTIFY, 10), 5);
        at.publish("q", 20);
        at.periods(6);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(1);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
        AddressView.ConsumerUsage sampled = at.firstConsumer("q");
        assertThat(sampled.lag().messages()).isEqualTo(20);
        assertThat(sampled.slowMillis()).isGreaterThan(20_000);

        at.client.closes();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
        TestClient next = at.broker.connect(0);
        TestConsumer fresh = at.closingConsumer(next, "q", 5);
        at.period();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).as("the new one is not reported")
                .isEqualTo(1);
        assertThat(fresh.tooSlow).isNull();
        assertThat(consumer.tooSlow).isNull();
    }

    @Test
    void shouldApplyNewSettingsToExistingQueues() {
        at.client.declares("q", Map.of());
        TestConsumer consumer = at.closingConsumer(at.client, "q", 5);
        at.publish("q", 20);
        at.periods(3);
        assertThat(consumer.tooSlow).isNull();
        at.queueRule("q", count(SlowConsumerPolicy.DELETE, 10));
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldScheduleNoChecksWithoutSettings() {
        at.queueRule("other", count(SlowConsumerPolicy.DELETE, 10));
        at.client.declares("q", Map.of());
        at.closingConsumer(at.client, "q", 5);
        assertThat(
                at.broker.engine.context(0).tasks().periodicChecks().size()
                        + at.broker.engine.context(1).tasks().periodicChecks().size())
                .isZero();
        at.client.declares("other", Map.of());
        assertThat(
                at.broker.engine.context(0).tasks().periodicChecks().size()
                        + at.broker.engine.context(1).tasks().periodicChecks().size())
                .isEqualTo(1);
        at.client.<Long>asks(reply -> at.client.client.topology().deleteQueue("other", false, false, reply)).result();
        assertThat(
                at.broker.engine.context(0).tasks().periodicChecks().size()
                        + at.broker.engine.context(1).tasks().periodicChecks().size())
                .isZero();
    }

    @Test
    void shouldFollowTheBindingsOfAQueue() {
        at.topicRule("stocks.#", count(SlowConsumerPolicy.DELETE, 10));
        String queue = at.subscription(at.client, "news.#");
        TestConsumer consumer = at.closingConsumer(at.client, queue, 5);
        at.publish("amq.topic", "news.today", 20);
        at.periods(3);
        assertThat(consumer.tooSlow).isNull();

        at.bind(queue, "stocks.us.*");
        at.period();
        at.client.<Void>asks(reply -> at.client.client.topology().unbind(
                new BindingSpec("amq.topic", queue, false, "stocks.us.*", Map.of()), reply)).result();
        at.periods(2);
        assertThat(consumer.tooSlow).as("no longer bound to a matching topic").isNull();
        at.bind(queue, "stocks.us.*");
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    /** Rescanning all bindings on each bind would take minutes. */
    @Test
    @Tag("extended")
    void shouldScaleToManyBindingsPerQueue() {
        at.topicRule("stocks.#", count(SlowConsumerPolicy.DELETE, 10));
        String queue = at.subscription(at.client, "stocks.us");
        CpuTime.assertAtMost(Duration.ofMinutes(1), () -> {
            for (int i = 0; i < 100_000; i++) {
                at.bind(queue, "news." + i);
            }
            for (int i = 0; i < 1_000; i++) {
                at.unbind(queue, "stocks.us");
                at.bind(queue, "stocks.us");
            }
        });
        TestConsumer consumer = at.closingConsumer(at.client, queue, 5);
        at.publish("amq.topic", "news.7", 20);
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    /** Intermediate settings never apply, and measurements continue. */
    @Test
    void shouldChangeToTheLastRuleAtOnceWhenManyBindingsGo() {
        at.rules(new AddressSettings(List.of(), new SlowConsumerTopicRules(List.of(
                new TopicRule("a", count(SlowConsumerPolicy.NOTIFY, 10)),
                new TopicRule("b", count(SlowConsumerPolicy.CYCLE, 1)),
                new TopicRule("c", count(SlowConsumerPolicy.NOTIFY, 20))))));
        at.client.<Void>asks(reply -> at.client.client.topology().declareExchange(
                new ExchangeSpec("x", "topic", false, false, false, Map.of()), reply)).result();
        String queue = at.subscription(at.client, "c");
        for (String key : List.of("a", "b")) {
            at.client.<Void>asks(reply -> at.client.client.topology().bind(
                    new BindingSpec("x", queue, false, key, Map.of()), reply)).result();
        }
        at.publish("amq.topic", "c", 5);
        at.client.<Void>asks(reply -> at.client.client.topology().deleteExchange("x", false, reply)).result();
        assertThat(at.client.depth(queue)).isEqualTo(5);
        assertThat(at.state(queue).queues().getFirst().rule())
                .isEqualTo(new AddressView.SlowConsumerRule(20, -1, -1, -1, "notify"));
    }

    /** The failure comes from a logger that throws for one queue. */
    @Test
    void shouldKeepCheckingAllQueuesWhenACheckFails() {
        LoggerContext logging = (LoggerContext) LoggerFactory.getILoggerFactory();
        TurboFilter failing = new TurboFilter() {
            @Override
            public FilterReply decide(
                    Marker marker, Logger logger, Level level, String format, Object[] parameters, Throwable cause) {
                if (logger.getName().equals(SlowConsumerReporter.class.getName()) && level == Level.WARN
                        && Arrays.toString(parameters).contains("queue 'bad'")) {
                    throw new IllegalStateException("on purpose");
                }
                return FilterReply.NEUTRAL;
            }
        };
        at.queueRule("#", count(SlowConsumerPolicy.NOTIFY, 10));
        List<TestConsumer> consumers = new ArrayList<>();
        for (String queue : List.of("good", "bad", "also-good")) {
            at.client.declares(queue, Map.of());
            consumers.add(at.closingConsumer(at.client, queue, 5));
            at.publish(queue, 20);
        }
        try (LogCapture log = new LogCapture()) {
            logging.addTurboFilter(failing);
            at.periods(2);
            assertThat(log.messages(Level.ERROR)).singleElement().asString()
                    .contains("Periodic check of queue 'bad' in vhost '/' failed");
            assertThat(log.messages(Level.WARN)).as("includes the other warnings").hasSize(3);
        } finally {
            logging.getTurboFilterList().remove(failing);
        }
        assertThat(at.broker.counters().get(Counter.FAILED_CHECKS)).isEqualTo(1);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(3);

        consumers.forEach(SlowConsumerTestBroker::acceptsAtOnce);
        at.client.does(() -> consumers.forEach(SlowConsumerTestBroker::acceptAll));
        at.period();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).as("all were re-evaluated").isZero();
    }
}
