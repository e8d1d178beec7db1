package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.diagnosis.UnroutedProducerView;
import io.sluicemq.api.link.LinkConsumerSpec;
import io.sluicemq.api.message.RejectionDetails;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Limits of the engine that belong to no larger feature. */
@Tag("full")
class EngineLimitsTest {

    private static final long BUDGET = 1 << 20;

    private final JournaledTestBroker broker = JournaledTestBroker.open(
            new JournaledTestBroker.Setup(1).withMemory(BUDGET).withHosts(List.of("/", "other")));
    private final TestClient client = broker.connect(0);

    private void fill(int count, Map<String, Object> arguments) {
        client.declaresDurable("q", arguments);
        for (int sent = 0; sent < count; sent += 100) {
            client.does(() -> IntStream.range(0, 100)
                    .forEach(_ -> client.producers().publish(JournaledTestBroker.persistent("q", "m1"), null)));
        }
    }

    private TestConsumer consume(Consumer<Delivery> action) {
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            client.loop.execute(() -> action.accept(delivery));
        };
        return client.subscribes(new ConsumerSpec("q", "tag", false, false, false, 0, false, 0, Map.of()), consumer);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @ExceedsLimit("The annotations and descriptions")
    void shouldDropTheDetailsOfTooManyWaitingDeadLetters(boolean annotations) {
        fill(1500, Map.of("x-dead-letter-exchange", "amq.fanout", "x-dead-letter-strategy", "at-least-once"));

        for (Delivery each : List.copyOf(consume(_ -> {}).deliveries)) {
            client.does(() -> {
                each.explainRejection(annotations
                        ? new RejectionDetails(null, Map::of, 2000)
                        : RejectionDetails.of("x".repeat(1000)));
                each.settle(Delivery.Outcome.REJECTED);
            });
        }

        assertThat(broker.counters().get(Counter.ANNOTATIONS_DROPPED)).isGreaterThan(1000);
        assertThat(broker.messageBytes()).isLessThan(BUDGET);
        broker.assertBystanderProceeds("other");
    }

    @Test
    @ExceedsLimit("Entries of a queue's delayed redeliveries")
    void shouldKeepDispatchingWhileAConsumerDelaysEveryMessage() {
        fill(6000, Map.of());

        TestConsumer consumer = consume(delivery -> delivery.settle(
                delivery.deliveryCount() == 0 && delivery.delayRedelivery(100)
                        ? Delivery.Outcome.REQUEUED
                        : Delivery.Outcome.ACCEPTED));

        assertThat(consumer.deliveries).hasSize(6000);
        assertThat(broker.messageBytes()).isLessThan(BUDGET);
        broker.assertBystanderProceeds("other");
        broker.advanceMillis(2000);
        assertThat(broker.queue("q").account().usedMessages()).isZero();
    }

    @Test
    @ExceedsLimit("Refused messages that a link skips")
    void shouldStopALinkWhosePeerRefusesTooManyMessages() {
        fill(66_000, Map.of());
        TestLinkConsumer link = new TestLinkConsumer(
                client, new LinkConsumerSpec("q", "link", "b", List.of(), 1, null, 1000, false), 0);
        link.onDelivery = (_, delivery) -> {
            link.handle.written(delivery.windowBytes());
            delivery.settle(Delivery.Outcome.REJECTED);
        };

        client.does(() -> link.handle.limit(100_000));

        assertThat(link.deliveries.size()).isBetween(65_536, 65_999);
        broker.assertBystanderProceeds("other");
    }

    @Test
    @ExceedsLimit("Reads for filtering")
    void shouldReadForFilteringConsumersInTurns() {
        fill(5000, Map.of());
        var none = new ConsumerFilterTest.Every(2, 0);
        TestConsumer scanner = client.consumes(ConsumerFilterTest.spec("q", none, false));
        TestConsumer browser = client.consumes(ConsumerFilterTest.spec("q", null, true));
        int[] scannedMeanwhile = {0};
        browser.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            scannedMeanwhile[0] = none.looks;
        };

        client.does(() -> {
            scanner.port.limit(1);
            browser.port.limit(2000);
        });

        assertThat(none.looks).isEqualTo(5000);
        assertThat(browser.deliveries).as("the bystander's messages").hasSize(2000);
        assertThat(scannedMeanwhile[0]).isLessThan(5000);
    }

    @Test
    @ExceedsLimit("Open files")
    void shouldReadABacklogFromManySegments() {
        client.declaresDurable("q", Map.of());
        IntStream.range(0, 120).forEach(_ -> client.publishes(JournaledTestBroker.persistent("q", "x".repeat(30_000))));
        assertThat(broker.log().segmentUsage()).hasSizeGreaterThan(48);

        assertThat(consume(_ -> {}).deliveries).hasSize(120);
        broker.assertBystanderProceeds("other");
    }

    @Test
    @ExceedsLimit("Group name kept")
    void shouldKeepLongGroupNamesApart() {
        client.declares("q", Map.of());
        List<TestConsumer> consumers = List.of(client.consumes("q", 0), client.consumes("q", 0));
        long before = broker.engine.topologyMemory().used();

        Stream.of("a", "b", "b", "a")
                .forEach(name -> client.publishes(TestBroker.grouped("q", "x".repeat(20_000) + name, name, false)));

        assertThat(consumers.stream().map(each -> String.join("", each.texts()))).containsExactlyInAnyOrder("aa", "bb");
        assertThat(broker.engine.topologyMemory().used() - before).isLessThan(20_000);
        broker.assertBystanderProceeds();
    }

    @Test
    @ExceedsLimit("Recent unrouted keys")
    void shouldKeepTheUnroutedKeysOfAnotherVirtualHost() {
        broker.connect(0, "other").triesToPublish(TestBroker.message("amq.direct", "typo", ""));
        for (int producer = 0; producer < 40; producer++) {
            TestClient noisy = broker.connectNamed(0, "noisy" + producer);
            IntStream.range(0, 10)
                    .forEach(key -> noisy.triesToPublish(TestBroker.message("amq.direct", "k" + key, "")));
        }

        List<UnroutedProducerView> kept = broker.engine.context(0).metrics().unroutedProducers().all();

        assertThat(kept).hasSize(33).allMatch(each -> each.keys().size() <= 8)
                .as("the bystander's key").anyMatch(each -> each.virtualHost().equals("other"));
    }

    @Test
    @ExceedsLimit("Searching for an admin")
    void shouldConfirmOthersDuringALongSearch() {
        fill(5000, Map.of());
        int[] examined = {0};
        AdminCaller operator = new AdminCaller(UserPrincipal.named("ann", UserAccess.ALL), "test");

        broker.assertBystanderOvertakes(() -> broker.engine.operations(null).apply(operator, "/", "q",
                MessageSelection.ALL.and(_ -> ++examined[0] > 0), MessageAction.toQueue(MessageAction.Kind.COUNT, "q")),
                () -> examined[0]);

        assertThat(examined[0]).isEqualTo(5000);
    }
}
