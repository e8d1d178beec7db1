package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.base.Bound;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DuplicateDetectionTest {
    private JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2));
    private TestClient client = broker.connect(1);

    private void crash() {
        broker = broker.crashAndReopen();
        client = broker.connect(1);
    }

    private static Message message(String queue, String id) {
        return TestBroker.persistent("", queue, id).duplicateId(DuplicateId.of(id));
    }

    private RecordingCallback<Void> publish(String id) {
        return client.publishesConfirmed(message("q", id));
    }

    @ParameterizedTest
    @CsvSource({"false,drop-head", "true,drop-head", "false,reject-publish", "true,reject-publish"})
    void shouldRecoverExactlyTheIdsOfStoredMessages(boolean checkpoint, String overflow) {
        client.declaresDurable("q", Map.of("x-max-length", 10, "x-overflow", overflow));
        publish("consumed").result();
        client.settles(client.gets("q"), Outcome.ACCEPTED);
        publish("stored").result();
        client.publishes(TestBroker.message("", "q", "transient").duplicateId(DuplicateId.of("transient")));
        if (checkpoint) {
            broker.checkpoint();
        }
        broker.pauseDisk();
        publish("lost");
        crash();

        List.of("consumed", "stored", "transient", "lost", "lost").forEach(id -> publish(id).result());

        assertThat(client.consumes("q", 0).texts()).containsExactly("stored", "transient", "lost");
    }

    @Test
    void shouldConfirmADuplicateOnlyWhenTheOriginalIsDurable() {
        client.declaresDurable("q", Map.of());
        broker.pauseDisk();
        broker.connect(0).publishes(message("q", "a"));
        RecordingCallback<Void> resend = publish("a");
        assertThat(resend.done).isFalse();
        assertThat(client.loop.call(client.producers().flow()::waits)).hasSize(1);

        broker.resumeDisk();

        resend.result();
        assertThat(client.loop.call(client.producers().flow()::waits)).isEmpty();
        assertThat(broker.counters().get(Counter.DUPLICATES)).isOne();
        assertThat(client.depth("q")).isOne();
    }

    @Test
    void shouldAcceptTheResendOfARejectedMessage() {
        client.declaresDurable("q", Map.of("x-max-length", 1, "x-overflow", "reject-publish"));
        publish("a").result();
        broker.pauseDisk();
        List<RecordingCallback<Void>> concurrent = List.of(publish("b"), publish("b"));
        broker.resumeDisk();
        concurrent.forEach(RecordingCallback::error);
        publish("b").error();
        client.settles(client.gets("q"), Outcome.ACCEPTED);
        crash();

        publish("b").result();

        assertThat(client.consumes("q", 0).texts()).containsExactly("b");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldStoreTheIdWithTheMessageForAQueueThatRejectsOverflow(int loop) {
        client.declaresDurable("q", Map.of("x-max-length", 10, "x-overflow", "reject-publish"));
        broker.pauseDisk();
        broker.connect(loop).publishes(message("q", "a"));
        broker.stepWriter(); // the write
        broker.stepWriter(); // the first sync
        crash();
        assertThat(client.depth("q")).isOne();

        publish("a").result();

        assertThat(client.consumes("q", 0).texts()).containsExactly("a");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldKeepTheOrderAndDeadLetterTheOverflowOfMessagesWithIds(int loop) {
        client.declaresDurable("dead", Map.of());
        client.declaresDurable("other", Map.of());
        client.declaresDurable("q", Map.of("x-max-length", 3, "x-overflow", "reject-publish-dlx",
                "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead"));
        List.of("q", "other").forEach(queue -> client.binds("amq.fanout", queue));
        TestClient publisher = broker.connect(loop);

        publisher.<Void>asks(_ -> List.of("a", "plain", "b", "c").forEach(text -> publisher.client.producers().publish(
                TestBroker.persistent("amq.fanout", "", text)
                        .duplicateId(text.equals("plain") ? null : DuplicateId.of(text)),
                null)));
        crash();

        assertThat(client.consumes("q", 0).texts()).containsExactly("a", "plain", "b");
        assertThat(client.consumes("other", 0).texts()).containsExactly("a", "plain", "b", "c");
        assertThat(client.consumes("dead", 0).texts()).containsExactly("c");
    }

    @Test
    void shouldReleaseTheCapacityOfADuplicate() {
        client.declaresDurable("q", Map.of());
        broker.engine.addressSettings(new AddressSettings(
                List.of(AddressRule.of("q")
                        .with(MAX_SIZE_MESSAGES, 2L)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.FAIL))));
        broker.settle();

        List.of("a", "a", "a", "b").forEach(id -> publish(id).result());

        assertThat(broker.queue("q").account().usedMessages()).isEqualTo(2);
    }

    @Test
    void shouldReleaseTheCapacityOfADuplicateInItsExchange() {
        client.declaresDurable("q", Map.of());
        client.binds("amq.fanout", "q");
        broker.engine.addressSettings(new AddressSettings(List.of(AddressRule.of("amq.fanout")
                .with(MAX_SIZE_MESSAGES, 2L).with(ADDRESS_FULL_POLICY, AddressFullPolicy.FAIL))));
        broker.settle();

        List.of("a", "a", "a", "b").forEach(id -> client
                .publishesConfirmed(TestBroker.persistent("amq.fanout", "", id).duplicateId(DuplicateId.of(id)))
                .result());

        assertThat(client.consumes("q", 0).texts()).containsExactly("a", "b");
    }

    @Test
    void shouldRememberATransientMessageOnlyOnceItsLengthLimitHasAcceptedIt() {
        client.declaresDurable("q", Map.of("x-max-length", 1, "x-overflow", "reject-publish"));
        Function<String, RecordingCallback<Void>> publish =
                id -> client.publishesConfirmed(TestBroker.message("", "q", id).duplicateId(DuplicateId.of(id)));
        publish.apply("a").result();
        publish.apply("b").error();
        client.settles(client.gets("q"), Outcome.ACCEPTED);

        publish.apply("a").result();
        publish.apply("b").result();

        assertThat(client.consumes("q", 0).texts()).containsExactly("b");
    }

    @Test
    void shouldSeparateQueuesAndProducers() {
        client.declaresDurable("q", Map.of());
        client.declaresDurable("other", Map.of());
        publish("a");
        client.publishes(message("other", "a"));
        client.<Long>asks(reply -> client.client.topology().deleteQueue("q", false, false, reply)).result();
        client.declaresDurable("q", Map.of());
        publish("a");
        for (String producer : List.of("p1", "p2", "p1")) {
            client.publishes(TestBroker.persistent("", "q", producer).duplicateId(DuplicateId.sequence(producer, 1)));
        }

        assertThat(client.depth("other")).isOne();
        assertThat(client.consumes("q", 0).texts()).containsExactly("a", "p1", "p2");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldRemoveOnlyTheIdsOfADeletedVirtualHost(boolean restart) {
        publishToFanout();
        addVirtualHost("other");
        deleteVirtualHost("other");
        publishToFanout();
        assertThat(client.depth("q")).isOne();

        broker = broker.crashAndReopen(); // a test client fails when it is asked to close
        deleteVirtualHost("/");
        assertThat(broker.engine.context(0).memory().budget().of(Resource.DUPLICATE_IDS).used()).isZero();
        if (restart) {
            crash();
        } else {
            addVirtualHost("/");
            client = broker.connect(1);
        }
        publishToFanout();

        assertThat(client.depth("q")).isOne();
    }

    private void publishToFanout() {
        client.declaresDurable("q", Map.of());
        client.binds("amq.fanout", "q");
        Message message = TestBroker.persistent("amq.fanout", "", "a").duplicateId(DuplicateId.of("a"));
        client.publishesConfirmed(message).result();
    }

    private void addVirtualHost(String name) {
        complete(broker.engine.addVirtualHost(name, new AddressSettings(List.of()), Map.of()));
    }

    private void deleteVirtualHost(String name) {
        complete(broker.engine.deleteVirtualHost(name));
    }

    private void complete(CompletableFuture<Void> operation) {
        broker.settle();
        assertThat(operation).isCompleted();
    }

    private RecordingCallback<Void> commit(String... ids) {
        return client.asks(reply -> {
            var transaction = client.client.beginTransaction();
            List.of(ids).forEach(id -> transaction.publish(message("q", id)));
            transaction.commit(reply);
        });
    }

    @Test
    void shouldRejectAWholeCommitThatContainsADuplicate() {
        client.declaresDurable("q", Map.of());
        commit("a", "b").result();
        assertThat(commit("c", "a").error().toString()).contains(DuplicateId.HEADER);
        assertThat(commit("c", "c").error().toString()).contains(DuplicateId.HEADER);
        commit("c").result();
        crash();

        commit("b").error();
        publish("c").result();

        assertThat(client.consumes("q", 0).texts()).containsExactly("a", "b", "c");
    }

    @Test
    void shouldNotWithholdAMessageFromTheQueuesOfItsOtherKeys() {
        client.declaresDurable("q", Map.of());
        client.declaresDurable("other", Map.of());
        publish("a");
        Message first = message("q", "a");

        for (int i = 0; i < 2; i++) {
            client.publishes(new Message(
                    first.format(), "", "q", List.of("other"), first.header(), first.body(), true, 0,
                    Message.NO_TTL, null)
                    .duplicateId(DuplicateId.of("a")));
        }

        assertThat(client.depth("other")).isOne();
    }

    @Test
    void shouldNotWithholdAMessageFromTheQueuesOfItsHiddenKeys() {
        client.declaresDurable("q", Map.of());
        client.declaresDurable("other", Map.of());
        publish("a");

        for (int i = 0; i < 2; i++) {
            Message message = message("q", "a").hiddenKeys(List.of("other"));
            client.publishes(message);
            assertThat(message.hiddenKeys()).isEmpty();
        }

        assertThat(client.depth("other")).isOne();
    }

    @Test
    void shouldForgetTheIdsOfADeletedNonDurableQueue() {
        client = new TestBroker(2).connect(1);
        for (int i = 0; i < 2; i++) {
            client.declares("q", Map.of());
            publish("a").result();
            assertThat(
                    client.<Long>asks(reply -> client.client.topology().deleteQueue("q", false, false, reply)).result())
                    .isOne();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "amq.topic"})
    void shouldKeepAnIdWhileManyTopicsFillTheCache(String exchange) {
        broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withMemory(1 << 20));
        client = broker.connect(1);
        Map.of("q", "q", "devices", "device.#").forEach((queue, key) -> {
            client.declaresDurable(queue, Map.of());
            client.<Void>asks(reply -> client.client.topology()
                    .bind(new BindingSpec("amq.topic", queue, false, key, Map.of()), reply));
        });
        long evicted = Bound.DUPLICATE_IDS.count();
        DuplicateId id = DuplicateId.of("id");
        client.publishesConfirmed(TestBroker.persistent(exchange, "q", "m").duplicateId(id)).result();

        IntStream.range(0, 1500)
                .forEach(i -> client.publishes(TestBroker.persistent("amq.topic", "device." + i, "m").duplicateId(id)));

        assertThat(Bound.DUPLICATE_IDS.count()).isGreaterThan(evicted);
        for (int restarts = 0; restarts < 2; restarts++) {
            client.publishesConfirmed(TestBroker.persistent(exchange, "q", "m").duplicateId(id)).result();
            assertThat(client.depth("q")).isOne();
            crash();
        }
    }
}
