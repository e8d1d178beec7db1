package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;

/** Indexed matching has the same result as evaluating every selector on its own. */
@Tag("full")
class IndexedMatchingProperties {

    private static final List<String> NAMES = List.of("a", "b", "c");
    private static final List<String> TEXTS =
            List.of("'x'", "'y'", "''", "'1'", "'01'", "'1.0'", "'true'", "'9007199254740993'");
    private static final List<String> OTHERS =
            List.of("0", "-0.0", "1", "1.0", "2.5", "TRUE", "FALSE", "9007199254740992", "9007199254740993");

    private SplittableRandom random;
    private SelectorFixture fixture;

    private <T> T anyOf(List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    private String literal() {
        return anyOf(random.nextBoolean() ? TEXTS : OTHERS);
    }

    private String condition(int depth) {
        return switch (random.nextInt(depth == 0 ? 8 : 14)) {
            case 0, 1, 2 -> anyOf(NAMES) + " = " + literal();
            case 3 -> literal() + anyOf(List.of(" = ", " = ", " <> ")) + anyOf(NAMES);
            case 4 ->
                anyOf(NAMES) + anyOf(List.of(" IN (", " IN (", " NOT IN (")) + anyOf(TEXTS) + "," + anyOf(TEXTS) + ")";
            case 5 -> anyOf(NAMES) + anyOf(List.of("", " IS NULL", " > 0", " = b"));
            case 6 -> "JMSCorrelationID = " + literal();
            case 7 -> "padding LIKE '%" + "p_".repeat(40) + "%'";
            case 8, 9, 10 -> "(" + condition(depth - 1) + " AND " + condition(depth - 1) + ")";
            case 11, 12 -> "(" + condition(depth - 1) + " OR " + condition(depth - 1) + ")";
            default -> "NOT " + condition(depth - 1);
        };
    }

    private String selector() {
        return (random.nextInt(3) == 0 ? MessageFilter.CONVERT_TEXT : "") + condition(3);
    }

    private Message message(String address, int number, int padding) {
        StringBuilder header = new StringBuilder("padding='" + "p".repeat(padding) + "'");
        NAMES.forEach(name -> header.append(random.nextInt(5) == 0 ? "" : "," + name + "=" + literal()));
        header.append(random.nextBoolean() ? "" : ",JMSCorrelationID=" + anyOf(TEXTS));
        return fixture.message(address, header.toString(), number, random.nextInt(2));
    }

    @Property(tries = 6, shrinking = ShrinkingMode.OFF)
    void shouldRouteToExactlyTheMatchingSubscriptionsAndBindings(@ForAll long seed) {
        random = new SplittableRandom(seed);
        fixture = new SelectorFixture(1 << 30);
        Map<BindingSpec, MessageFilter> bound = new LinkedHashMap<>();
        Map<String, List<String>> expected = new HashMap<>();
        for (int number = 0; number < 30; number++) {
            for (int added = random.nextInt(number == 0 ? anyOf(List.of(20, 100, 300)) : 3); added > 0; added--) {
                String queue = "s" + expected.size();
                String selector = selector();
                boolean onBinding = random.nextBoolean();
                fixture.subscribe(queue, selector, onBinding);
                bound.put(SelectorFixture.binding(queue, selector, onBinding), fixture.compile(selector));
                expected.put(queue, new ArrayList<>());
            }
            if (!bound.isEmpty()) {
                BindingSpec removed = anyOf(List.copyOf(bound.keySet()));
                fixture.client.<Void>asks(reply -> fixture.client.client.topology().unbind(removed, reply)).result();
                bound.remove(removed);
            }
            if (random.nextInt(40) == 0) {
                fixture.restart();
            }
            Message message = message("t", number, random.nextInt(1 << random.nextInt(16)));
            for (var each : bound.entrySet()) {
                if (each.getValue().matches(message)) {
                    expected.get(each.getKey().destination()).add("" + number);
                }
            }
            fixture.client.publishesConfirmed(message).result();
        }
        expected.forEach((queue, texts) -> assertThat(fixture.client.consumes(queue, 0).texts()).isEqualTo(texts));
    }

    /** After every step, no consumer with credit matches a ready message, and none has received another. */
    @Property(tries = 6, shrinking = ShrinkingMode.OFF)
    void shouldDispatchExactlyTheMatchingMessagesOfAQueue(@ForAll long seed) {
        random = new SplittableRandom(seed);
        fixture = new SelectorFixture(1 << 30);
        fixture.client.declaresDurable("q", Map.of("x-max-priority", 1));
        fixture.broker.queue("q").loop()
                .execute(() -> fixture.broker.queue("q").pageLimits(-1, anyOf(List.of(-1, 5, 100))));
        fixture.broker.schedule = random.split();
        fixture.searchMemory().capacity(anyOf(List.of(16L << 10, 1L << 20, 1L << 20)));
        int prefetch = anyOf(List.of(1, 3, 50));
        Map<String, MessageProperties> ready = new HashMap<>();
        Map<TestConsumer, MessageFilter> consumers = new LinkedHashMap<>();
        Map<Delivery, TestConsumer> unsettled = new LinkedHashMap<>();
        for (int step = 0, number = 0; step < 150; step++) {
            int action = random.nextInt(10);
            if (action < 3) {
                for (int count = anyOf(List.of(1, 1, 1, 40)); count > 0; count--) {
                    Message message = message("q", number, random.nextInt(20) == 0 ? 5000 : 0)
                            .delay(fixture.client.loop.currentTimeMillis(), random.nextInt(10) == 0 ? 2 : 0);
                    ready.put("" + number++, new MessageProperties(message));
                    fixture.client.loop.execute(() -> fixture.client.client.producers().publish(message, null));
                }
                fixture.broker.settle();
                fixture.broker.advanceMillis(10);
            } else if (action < 5 || consumers.isEmpty()) {
                String selector = selector();
                consumers.put(fixture.consume(selector, prefetch), fixture.compile(selector));
            } else if (action == 5) {
                TestConsumer leaving = anyOf(List.copyOf(consumers.keySet()));
                consumers.remove(leaving);
                fixture.cancel(leaving);
            } else if (!unsettled.isEmpty()) {
                Delivery delivery = anyOf(List.copyOf(unsettled.keySet()));
                unsettled.remove(delivery);
                if (action < 8) {
                    ready.put(TestBroker.text(delivery), new MessageProperties(delivery.message()));
                }
                fixture.client.settles(delivery, action < 8 ? Outcome.RELEASED : Outcome.ACCEPTED);
            }
            consumers.forEach((consumer, filter) -> {
                for (Delivery delivery : consumer.deliveries) {
                    assertThat(filter.matches(ready.remove(TestBroker.text(delivery)))).isTrue();
                    unsettled.put(delivery, consumer);
                }
                consumer.deliveries.clear();
            });
            consumers.forEach(
                    (consumer, filter) -> assertThat(Collections.frequency(unsettled.values(), consumer) == prefetch
                            || ready.values().stream().noneMatch(filter::matches)).as(filter::text).isTrue());
        }
    }
}
