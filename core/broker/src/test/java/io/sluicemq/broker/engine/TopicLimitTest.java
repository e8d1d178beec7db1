package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static io.sluicemq.broker.settings.AddressFullPolicy.BLOCK;
import static io.sluicemq.broker.settings.AddressFullPolicy.DROP;
import static io.sluicemq.broker.settings.AddressFullPolicy.FAIL;
import static io.sluicemq.broker.settings.AddressFullPolicy.PAGE;
import static io.sluicemq.broker.settings.AddressFullPolicy.RING;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.routing.Divert;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Limits that cover a topic as a whole: stored messages, rings, paging and diverted copies. */
@Tag("full")
class TopicLimitTest {

    private static final String TOPICS = AddressOperations.TOPIC_EXCHANGE;

    /** Makes the queues whose names start with "paged" keep one message in memory. */
    private static final AddressRule PAGED = limit("paged.*", PAGE, 1);

    private JournaledTestBroker broker;
    private TestClient client;
    private List<Divert> diverts = List.of();

    private static AddressRule limit(String match, AddressFullPolicy policy, long messages) {
        return AddressRule.of(match).with(MAX_SIZE_MESSAGES, messages).with(ADDRESS_FULL_POLICY, policy);
    }

    private AddressSettings settings(AddressRule... rules) {
        return new AddressSettings(List.of(rules)).withRouting(new RoutingRules(diverts, List.of()));
    }

    private JournaledTestBroker.Setup setup(AddressRule... rules) {
        return new JournaledTestBroker.Setup(3)
                .withAddressSettings(settings(rules))
                .withFilters(Parity::new);
    }

    private record Parity(String text) implements MessageFilter {

        @Override
        public boolean matches(Message message) {
            return message.bodyPrefix()[message.bodyPrefix().length - 1] % 2 == Integer.parseInt(text);
        }

        @Override
        public long cost(Message message) {
            return 1;
        }
    }

    private void start(AddressRule... rules) {
        use(JournaledTestBroker.open(setup(rules)));
    }

    private void use(JournaledTestBroker next) {
        broker = next;
        client = broker.connect(1);
    }

    private void reload(AddressRule... rules) {
        CompletableFuture<?> applied = broker.engine.addressSettings(settings(rules));
        broker.settle();
        assertThat(applied).isDone();
    }

    private void bind(String queue, String key, Map<String, Object> arguments) {
        client.<QueueStatus>asks(reply -> client.client.topology().declareBoundQueue(
                new QueueSpec(queue, true, false, false, arguments), TOPICS, key, reply)).result();
    }

    private void bind(String queue, String key) {
        bind(queue, key, Map.of());
    }

    /** Subscribes "even" and "odd" with disjoint selectors. */
    private void subscribeDisjoint(String topic) {
        bind("even", topic, Map.of(QueueSpec.SUBSCRIPTION_TOPIC, topic, "x-filter", "0"));
        bind("odd", topic, Map.of(QueueSpec.SUBSCRIPTION_TOPIC, topic, "x-filter", "1"));
    }

    private static Message message(String topic, Object text, boolean durable) {
        return TestBroker.message(TOPICS, topic, text.toString(), durable, 0, Message.NO_TTL);
    }

    private RecordingCallback<Void> publish(String topic, Object text) {
        return client.publishesConfirmed(message(topic, text, true));
    }

    private void publish(String topic, int from, int to, boolean durable) {
        IntStream.range(from, to).forEach(i -> client.publishesConfirmed(message(topic, i, durable)).result());
    }

    private BrokerSession.Transaction send(String topic, int from, int to) {
        BrokerSession.Transaction transaction = client.client.beginTransaction();
        client.does(() -> IntStream.range(from, to).forEach(i -> transaction.publish(message(topic, i, true))));
        return transaction;
    }

    private List<String> drain(String queue) {
        List<String> texts = new ArrayList<>();
        while (client.depth(queue) > 0) {
            Delivery delivery = client.gets(queue);
            texts.add(TestBroker.text(delivery));
            client.settles(delivery, Outcome.ACCEPTED).result();
        }
        return texts;
    }

    private CapacityAccount account(String topic) {
        return ((ServerSession) client.client).host().multicastAccount(TOPICS, topic);
    }

    private void assertEmpty(String... topics) {
        assertThat(topics).allSatisfy(topic -> assertThat(List.of(account(topic).usedMessages(),
                account(topic).usedBytes(), account(topic).resident().messages())).containsOnly(0L));
        for (String queue : broker.queues().map(each -> each.name()).toList()) {
            client.<Long>asks(reply -> client.client.topology().purgeQueue(queue, reply)).result(); // frees the index
        }
        assertThat(broker.messageBytes()).isZero();
    }

    private long resident(String... queues) {
        return Stream.of(queues).mapToLong(queue -> broker.queue(queue).gauges().residentMessages()).sum();
    }

    // ---- stored messages

    @ParameterizedTest
    @CsvSource({"true, false", "false, false", "true, true"})
    void shouldCountStoredMessagesOnceWhenAReloadAddsALimit(boolean durable, boolean restart) {
        start(PAGED);
        List<String> queues = List.of("resident", "paged.a", "paged.b");
        queues.forEach(queue -> bind(queue, "#"));
        publish("other", 0, 2, durable);
        publish("t", 0, 300, durable);
        client.publishesConfirmed(message("t", 7, durable)).result(); // equal to an earlier one
        client.publishesConfirmed(message("t", "late", durable).notBefore(client.loop.currentTimeMillis() + 1000))
                .result();
        if (restart) {
            use(broker.crashAndReopen());
        }
        List<Delivery> unacknowledged = IntStream.range(0, 4).mapToObj(_ -> client.gets("resident")).toList();

        reload(PAGED, limit("t", BLOCK, 302));

        assertThat(account("t").usedMessages()).isEqualTo(302);
        RecordingCallback<Void> blocked = publish("t", "blocked");
        broker.advanceMillis(1000);
        drain("paged.a");
        drain("paged.b");
        assertThat(account("t").usedMessages()).isEqualTo(302);
        assertThat(blocked.done).isFalse();
        drain("resident");
        blocked.result();
        queues.forEach(this::drain);
        assertThat(account("t").usedMessages()).isEqualTo(2);
        client.settlesAll(unacknowledged, Outcome.ACCEPTED).result();
        assertEmpty("t");
    }

    @Test
    void shouldCountNothingTwiceInALaterRecount() {
        start(PAGED);
        bind("paged.a", "#");
        publish("t", 0, 5, true);
        publish("u", 0, 3, true);
        reload(PAGED, limit("t", BLOCK, 100));
        publish("t", 5, 7, true);

        reload(PAGED, limit("t", FAIL, 100), limit("u", FAIL, 3));

        assertThat(account("t").usedMessages()).isEqualTo(7);
        assertThat(publish("u", "full").error()).isInstanceOf(BrokerError.AddressFull.class);
        drain("paged.a");
        assertEmpty("t", "u");
    }

    @Test
    void shouldApplyANewLimitToAnOpenTransaction() {
        start();
        bind("a", "t");
        publish("t", 0, 2, true);
        BrokerSession.Transaction transaction = send("t", 2, 4);

        reload(limit("t", BLOCK, 3));
        RecordingCallback<Void> commit = client.asks(transaction::commit);

        assertThat(commit.done).isFalse();
        assertThat(drain("a")).containsExactly("0", "1", "2", "3");
        commit.result();
        assertEmpty("t");
    }

    @Test
    void shouldCountAPreparedBranchWhenItCommits() {
        start();
        bind("a", "t");
        XaId id = XaId.parse("1-aa-01");
        XaSession xa = client.client.openXa();
        client.does(() -> xa.start(id, XaSession.StartMode.NEW, 0, _ -> {}));
        client.does(() -> xa.publish(id, message("t", 0, true)));
        client.does(() -> xa.end(id, XaSession.EndMode.SUCCESS, _ -> {}));
        client.does(() -> xa.prepare(id, _ -> {}));

        reload(limit("t", BLOCK, 3));
        client.does(() -> xa.commit(id, false, _ -> {}));

        assertThat(account("t").usedMessages()).isOne();
        assertThat(drain("a")).containsExactly("0");
        assertEmpty("t");
    }

    // ---- ring

    @ParameterizedTest
    @ValueSource(strings = {"publish", "commit", "reload", "restart"})
    void shouldKeepTheNewestMessagesAcrossDisjointSubscriptions(String how) {
        AddressRule ring = limit("t", RING, 4);
        start(how.equals("publish") || how.equals("commit") ? ring : PAGED);
        subscribeDisjoint("t");
        if (how.equals("commit")) {
            client.<Void>asks(send("t", 0, 20)::commit).result();
        } else {
            publish("t", 0, 20, true);
        }
        if (how.equals("reload")) {
            reload(ring);
        } else if (how.equals("restart")) {
            use(broker.stopAndReopen(setup(ring)));
        }
        publish("t", 21).result();

        assertThat(drain("even")).containsExactly("18");
        assertThat(drain("odd")).containsExactly("17", "19", "21");
        assertEmpty("t");
    }

    @ParameterizedTest
    @CsvSource({"a, true", "paged.a, true", "paged.a, false"})
    void shouldEvictOnlyTheTopicsOwnMessagesFromASharedQueue(String queue, boolean durable) {
        start(PAGED, limit("t.*", RING, 2));
        bind(queue, "#");
        bind("wildcard", "t.*", Map.of(QueueSpec.SUBSCRIPTION_TOPIC, "t.*"));
        publish("other", 0, 3, durable);
        publish("t.a", 10, 15, durable);
        publish("t.b", 20, 23, durable);
        if (durable) {
            use(broker.crashAndReopen());
        }
        publish("t.a", 15, 16, durable);

        assertThat(drain(queue)).containsExactly("0", "1", "2", "14", "21", "22", "15");
        assertThat(drain("wildcard")).containsExactly("14", "21", "22", "15");
        assertEmpty("t.a", "t.b");
    }

    @Test
    void shouldTrimEqualMessagesOfSeveralQueuesToANewRingOfBytes() {
        start(PAGED);
        List.of("a", "paged.b").forEach(queue -> bind(queue, "t"));
        for (int i = 0; i < 600; i++) {
            publish("t", "x").result();
            broker.advanceMillis(i % 7 == 0 ? 1 : 0);
        }

        reload(PAGED, AddressRule.of("t").with(ADDRESS_FULL_POLICY, RING)
                .with(MAX_SIZE_BYTES, 10L * message("t", "x", true).sizeBytes()));

        assertThat(List.of("a", "paged.b")).map(client::depth).containsExactly(10L, 10L);
    }

    @Test
    void shouldKeepADeliveredMessageUntilItIsRequeued() {
        start(limit("t", RING, 2));
        bind("a", "t");
        publish("t", 0, 1, true);
        Delivery delivered = client.gets("a");
        publish("t", 1, 5, true);
        assertThat(client.depth("a")).isEqualTo(2);

        client.settles(delivered, Outcome.REQUEUED).result();

        assertThat(drain("a")).containsExactly("3", "4");
        assertThat(account("t").droppedMessages()).isEqualTo(3);
        assertEmpty("t");
    }

    @Test
    void shouldNotShareADefaultRingAmongTheQueuesOfAnExchange() {
        assertThat(settings(limit("#", RING, 2)).exchangeLimitsOf("amq.direct").hasLimit()).isFalse();
    }

    // ---- page

    @ParameterizedTest
    @CsvSource({"publish, true", "publish, false", "commit, true", "reload, true", "reload, false", "restart, true"})
    void shouldLimitTheMemoryOfAllQueuesTogether(String how, boolean durable) {
        AddressRule page = limit("t", PAGE, 10);
        start(how.equals("reload") ? PAGED : page);
        subscribeDisjoint("t");
        bind("mixed", "#");
        if (how.equals("commit")) {
            client.<Void>asks(send("t", 0, 60)::commit).result();
        } else {
            publish("t", 0, 60, durable);
        }
        if (how.equals("reload")) {
            reload(page);
        } else if (how.equals("restart")) {
            use(broker.crashAndReopen());
            Stream.of("even", "odd", "mixed").forEach(queue -> client.settles(client.gets(queue), Outcome.REQUEUED));
        }

        assertThat(resident("even", "odd", "mixed")).isLessThanOrEqualTo(10 + 3); // each keeps its first message
        assertThat(account("t").resident().messages()).isLessThanOrEqualTo(10 + 3);
        assertThat(drain("mixed")).isEqualTo(IntStream.range(0, 60).mapToObj(Integer::toString).toList());
        assertThat(drain("even")).hasSize(30);
        assertThat(drain("odd")).hasSize(30);
        assertEmpty("t");
    }

    @Test
    void shouldNotCountTheMemoryOfARejectedCommit() {
        start(limit("t", PAGE, 10));
        bind("a", "t", Map.of("x-max-length", 1, "x-overflow", "reject-publish"));

        assertThat(client.<Void>asks(send("t", 0, 2)::commit).error()).isNotNull();

        assertEmpty("t");
    }

    // ---- diverts

    private void divert(boolean exclusive, Divert.Side side, String target) {
        diverts = List.of(new Divert("audit", "/", WildcardPattern.of("source"), Divert.Side.TOPIC, null, exclusive,
                List.of(new Divert.Target(target, side, null))));
    }

    @ParameterizedTest
    @ValueSource(strings = {"publish", "commit", "reload", "restart"})
    void shouldCountACopyAgainstTheTargetTopicOnly(String how) {
        divert(false, Divert.Side.TOPIC, "target");
        AddressRule[] rules = {PAGED, limit("source", BLOCK, 3), limit("target", BLOCK, 5)};
        start(how.equals("reload") ? new AddressRule[] {PAGED} : rules);
        bind("original", "source");
        bind("paged.copy", "target");
        if (how.equals("commit")) {
            client.<Void>asks(send("source", 0, 3)::commit).result();
        } else {
            publish("source", 0, 3, true);
        }
        if (how.equals("reload")) {
            reload(rules);
        } else if (how.equals("restart")) {
            use(broker.crashAndReopen());
        }
        drain("original");
        assertThat(List.of("source", "target")).map(topic -> account(topic).usedMessages()).containsExactly(0L, 3L);
        publish("source", 3, 5, true);

        RecordingCallback<Void> blocked =
                how.equals("commit") ? client.asks(send("source", 5, 6)::commit) : publish("source", 5);

        assertThat(why()).containsExactly("topic target: max-size-messages 5 through divert 'audit' from 'source'");
        assertThat(drain("paged.copy")).hasSize(6);
        blocked.result();
        assertThat(drain("original")).hasSize(3);
        assertEmpty("source", "target");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldDropOnlyTheCopyForAFullTarget(boolean commit) {
        divert(false, Divert.Side.TOPIC, "target");
        start(limit("source", BLOCK, 9), limit("target", DROP, 2));
        bind("original", "source");
        bind("copy", "target");
        publish("source", 0, 2, true);
        (commit ? client.<Void>asks(send("source", 2, 3)::commit) : publish("source", 2)).result();

        assertThat(drain("original")).hasSize(3);
        assertThat(drain("copy")).hasSize(2);
        assertEmpty("source", "target");
    }

    @Test
    void shouldReserveCreditInTheTargetOfAnExclusiveDivert() {
        divert(true, Divert.Side.TOPIC, "target");
        start(limit("source", BLOCK, 1), limit("target", BLOCK, 4));
        bind("copy", "target");

        assertThat(new TestCreditLink(client, TOPICS, "source").asks(100, 300)).isEqualTo(4);
    }

    @Test
    void shouldNameTheDivertOnlyForProducersThatDependOnIt() {
        divert(false, Divert.Side.QUEUE, "q");
        start(limit("q", BLOCK, 1), limit("source", BLOCK, 1));
        publish("source", 0).result();
        assertThat(account("source").usedMessages()).isZero();

        publish("source", 1);
        broker.connect(0).publishesConfirmed(JournaledTestBroker.persistent("q", "direct"));

        assertThat(why()).containsExactly(
                "queue q: max-size-messages 1 through divert 'audit' from 'source'", "queue q: max-size-messages 1");
    }

    private List<String> why() {
        CompletableFuture<List<AddressView>> states = broker.engine.addressStates("/", null, true);
        broker.advanceMillis(300);
        return states.getNow(List.of()).stream()
                .flatMap(state -> state.blockedProducers().stream()
                        .map(producer -> state.kind() + " " + state.address() + ": " + producer.limit()))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("full")
    @ExceedsLimit({"Stored messages charged", "Recovered queue entries"})
    void shouldCountOnlyTheStoredMessagesThatFitIntoMemory(boolean restart) {
        use(JournaledTestBroker.open(setup().withMemory(256 << 10)));
        bind("q", "#");
        publish("t", 0, 2000, true);
        AddressRule limit = limit("t", BLOCK, 5000);

        if (restart) {
            use(broker.stopAndReopen(setup().withMemory(256 << 10).withAddressSettings(settings(limit))));
        } else {
            reload(limit);
        }

        assertThat(account("t").usedMessages()).isBetween(500L, 1400L);
        broker.assertBystanderProceeds();
    }
}
