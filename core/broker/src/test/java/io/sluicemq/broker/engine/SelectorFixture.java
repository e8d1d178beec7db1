package io.sluicemq.broker.engine;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.PropertyEquality;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.ResourceLedger;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.selector.InvalidSelectorException;
import io.sluicemq.selector.SelectorCompiler;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** A broker with real selectors, and a message format whose header is {@code name=value,…}. It counts their work. */
final class SelectorFixture implements MessageFormat {

    JournaledTestBroker broker;
    TestClient client;
    long evaluations;
    long decodedValues;

    SelectorFixture(long memoryBytes) {
        var setup = new JournaledTestBroker.Setup(2).withMemory(memoryBytes).withFilters(this::compile);
        broker = JournaledTestBroker.open(
                new JournaledTestBroker.Setup(2, setup.config().withFormats(List.of(this)), setup.options()));
        client = broker.connect(0);
    }

    void restart() {
        broker = broker.stopAndReopen();
        client = broker.connect(0);
    }

    void resetCounts() {
        evaluations = 0;
        decodedValues = 0;
    }

    ResourceLedger searchMemory() {
        return broker.engine.context(0).memory().budget().of(Resource.SEARCH_INDEX_MEMORY);
    }

    MessageFilter compile(String text) {
        try {
            return new CountingFilter(SelectorCompiler.parse(text));
        } catch (InvalidSelectorException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** Adds a queue for the topic {@code t}, whose selector belongs to the queue or to its binding. */
    void subscribe(String queue, String selector, boolean onBinding) {
        client.declaresDurable(queue, onBinding ? Map.of() : Map.of("x-filter", selector));
        client.<Void>asks(reply -> client.client.topology().bind(binding(queue, selector, onBinding), reply)).result();
    }

    static BindingSpec binding(String queue, String selector, boolean onBinding) {
        return new BindingSpec(
                "amq.topic", queue, false, "t", onBinding ? Map.of("x-filter-jms-selector", selector) : Map.of());
    }

    /** Adds a consumer to the queue {@code q}. */
    TestConsumer consume(String selector, int prefetch) {
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (to, delivery) -> to.port.written(delivery.windowBytes());
        return client.subscribes(new ConsumerSpec("q", selector, false, false, false, prefetch,
                ConsumerSpec.CreditMode.NONE, 0, false, compile(selector), Map.of()), consumer);
    }

    void cancel(TestConsumer consumer) {
        client.<Void>asks(consumer.port::cancel).result();
    }

    /** @param address the queue {@code q} or the topic {@code t} */
    Message message(String address, String header, int number, int priority) {
        return new Message(this, address.equals("t") ? "amq.topic" : "", address, List.of(),
                header.getBytes(StandardCharsets.UTF_8), ("" + number).getBytes(StandardCharsets.UTF_8), true, priority,
                Message.NO_TTL, null);
    }

    void publish(String address, int from, int to, IntFunction<String> header) {
        for (int start = from; start < to; start += 200) {
            IntStream batch = IntStream.range(start, Math.min(to, start + 200));
            client.does(() -> batch
                    .forEach(i -> client.client.producers().publish(message(address, header.apply(i), i, 0), null)));
        }
    }

    @Override
    public String name() {
        return "properties";
    }

    @Override
    public Map<String, Object> headers(Message message) {
        decodedValues++;
        Map<String, Object> values = new HashMap<>();
        for (String pair : new String(message.header(), StandardCharsets.UTF_8).split(",", -1)) {
            values.put(pair.substring(0, pair.indexOf('=')), parseLiteral(pair.substring(pair.indexOf('=') + 1)));
        }
        return values;
    }

    private static Object parseLiteral(String text) {
        return switch (text.charAt(0)) {
            case '\'' -> text.substring(1, text.length() - 1);
            case 'T', 'F' -> Boolean.valueOf(text);
            default -> text.contains(".") ? (Object) Double.valueOf(text) : (Object) Long.valueOf(text);
        };
    }

    private final class CountingFilter implements MessageFilter {

        private final MessageFilter selector;

        CountingFilter(MessageFilter selector) {
            this.selector = selector;
        }

        @Override
        public boolean matches(Message message) {
            return matches(new MessageProperties(message));
        }

        @Override
        public boolean matches(MessageProperties properties) {
            evaluations++;
            return selector.matches(properties);
        }

        @Override
        public long cost(MessageProperties properties) {
            return selector.cost(properties);
        }

        @Override
        public List<Set<PropertyEquality>> equalities() {
            return selector.equalities();
        }

        @Override
        public String text() {
            return selector.text();
        }
    }
}
