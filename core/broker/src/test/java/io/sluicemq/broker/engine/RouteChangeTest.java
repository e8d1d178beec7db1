package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.engine.TestBroker.persistent;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.MessageState;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.producer.UnroutableHandler;
import io.sluicemq.api.session.BrokerSession.Transaction;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.Divert;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A wait ends with its reason: waiting messages follow a change of their routes, and pending ones can be purged. */
@Tag("full")
class RouteChangeTest {

    private static final AddressSettings LIMITS = new AddressSettings(Stream.of("full", "also-full", "drops")
            .map(each -> AddressRule.of(each).with(MAX_SIZE_MESSAGES, 1L).with(ADDRESS_FULL_POLICY,
                    each.equals("drops") ? AddressFullPolicy.DROP : AddressFullPolicy.BLOCK))
            .toList());

    private JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withMemory(16 << 20)
            .withAddressSettings(LIMITS).withFilters(DeadLetterWaitTest.PrefixFilter::new));
    private final UserPrincipal user = UserPrincipal.named("ann", UserAccess.ALL);
    private final TestClient client = broker.connect(0, user);
    private final TestClient operator = broker.connect(1);
    private final TestProducer producer = new TestProducer(client.loop);

    RouteChangeTest() {
        List.of("full", "also-full", "live", "new").forEach(queue -> operator.declaresDurable(queue, Map.of()));
        List.of("full", "also-full").forEach(queue -> operator.publishes(persistent("", queue, "old")));
        List.of("full", "live").forEach(queue -> operator.binds("amq.fanout", queue));
    }

    private RecordingCallback<Void> sendLater(Message message) {
        return client.asksLater(reply -> {
            Completion confirm = client.completion(reply);
            client.producers().publish(message, confirm, producer);
            confirm.seal();
        });
    }

    private RecordingCallback<Void> send(Message message) {
        RecordingCallback<Void> confirm = sendLater(message);
        broker.settle();
        return confirm;
    }

    private RecordingCallback<Void> sendBlocked(String text) {
        RecordingCallback<Void> confirm = send(persistent("amq.fanout", "", text));
        assertThat(confirm.done).isFalse();
        return confirm;
    }

    private void bind(String exchange, String queue, String key) {
        operator.<Void>asks(
                reply -> operator.client.topology().bind(new BindingSpec(exchange, queue, false, key, Map.of()), reply))
                .result();
    }

    private void unbindLater(String exchange, String queue, String key) {
        operator.<Void>asksLater(reply -> operator.client.topology()
                .unbind(new BindingSpec(exchange, queue, false, key, Map.of()), reply));
    }

    private void unbind(String queue) {
        unbindLater("amq.fanout", queue, "");
        broker.settle();
    }

    private List<String> takeAll(String queue) {
        List<String> texts = new ArrayList<>();
        for (Delivery next = operator.gets(queue); next != null; next = operator.gets(queue)) {
            texts.add(TestBroker.text(next).strip());
            operator.settles(next, Delivery.Outcome.ACCEPTED).result();
        }
        return texts;
    }

    private void assertNothingIsLeft() {
        broker.queues().map(Queue::name).toList().forEach(this::takeAll);
        assertThat(broker.queues()).allMatch(queue -> queue.account().usedBytes() == 0);
        assertThat(producer.parkedMessages()).isZero();
        assertThat(broker.messageBytes()).isZero();
        assertThat(broker.retainedRecords()).isZero();
    }

    @Test
    void shouldContinueWithoutAQueueThatIsUnbound() {
        List<RecordingCallback<Void>> confirms = List.of(sendBlocked("1"), sendBlocked("2"));

        unbind("full");

        confirms.forEach(RecordingCallback::result);
        assertThat(takeAll("live")).containsExactly("1", "2");
        assertThat(takeAll("full")).containsExactly("old");
        assertNothingIsLeft();
    }

    @Test
    void shouldPassAPredecessorWithWhichItNoLongerSharesAQueue() {
        RecordingCallback<Void> direct = send(persistent("", "full", "direct"));
        RecordingCallback<Void> confirm = sendBlocked("1");

        unbind("full");

        confirm.result();
        assertThat(direct.done).isFalse();
        assertThat(takeAll("full")).containsExactly("old", "direct");
    }

    @Test
    void shouldApplyTheSelectorsOfNewQueuesToSpooledPublishes() {
        List<String> texts = IntStream.range(0, 120).mapToObj(i -> (i % 2 == 0 ? "a" : "b") + i).toList();
        texts.forEach(text -> sendBlocked(text + " ".repeat(20_000)));
        sendBlocked("a!");
        assertThat(client.producers().flow().spool().journalBytes()).isPositive();
        operator.declaresDurable("selective", Map.of("x-filter", "a"));
        operator.binds("amq.fanout", "selective");

        unbind("full");

        assertThat(takeAll("live")).hasSize(121).startsWith(texts.toArray(String[]::new));
        assertThat(takeAll("selective")).hasSize(61).allMatch(text -> text.startsWith("a"));
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6})
    void shouldKeepTheOrderOfEachQueueWhileBindingsChange(int seed) {
        Random random = new Random(seed);
        List<String> queues = List.of("full", "also-full", "new");
        List<RecordingCallback<Void>> confirms = new ArrayList<>();
        IntStream.range(0, 3).forEach(key -> bind("amq.direct", "live", "k" + key));
        for (int step = 0; step < 400; step++) {
            BindingSpec binding = new BindingSpec("amq.direct", queues.get(random.nextInt(3)), false,
                    "k" + random.nextInt(3), Map.of());
            switch (random.nextInt(8)) {
                case 0, 1 -> operator.<Void>asksLater(reply -> operator.client.topology().bind(binding, reply));
                case 2 -> operator.<Void>asksLater(reply -> operator.client.topology().unbind(binding, reply));
                default -> confirms.add(sendLater(persistent("amq.direct", binding.routingKey(),
                        "%03d".formatted(step) + " ".repeat(random.nextInt(20_000)))));
            }
            broker.loops.get(random.nextInt(2)).runIteration();
            broker.workers.runAll();
        }
        for (int key = 0; key < 3; key++) {
            unbindLater("amq.direct", "full", "k" + key);
            unbindLater("amq.direct", "also-full", "k" + key);
        }
        broker.settle();

        confirms.forEach(RecordingCallback::result);
        assertThat(takeAll("live")).hasSameSizeAs(confirms).doesNotHaveDuplicates().isSorted();
        assertThat(takeAll("new")).doesNotHaveDuplicates().isSorted();
        assertNothingIsLeft();
    }

    @Test
    void shouldFollowANewExclusiveDivertAheadOfALaterPublish() {
        send(persistent("", "full", "1"));
        Divert divert = new Divert("d", "/", WildcardPattern.of("full"), Divert.Side.QUEUE, null, true,
                List.of(new Divert.Target("new", Divert.Side.QUEUE, null)));

        var _ = broker.engine.addressSettings(LIMITS.withRouting(new RoutingRules(List.of(divert), List.of())));
        send(persistent("", "full", "2")).result();

        assertThat(takeAll("new")).containsExactly("1", "2");
    }

    @Test
    void shouldLeaveTheAlternateExchangeOnceABindingMatches() {
        operator.<Void>asks(reply -> operator.client.topology().declareExchange(
                new ExchangeSpec("x", "direct", true, false, false, Map.of("alternate-exchange", "amq.fanout")), reply))
                .result();
        RecordingCallback<Void> confirm = send(persistent("x", "k", "1"));

        bind("x", "new", "k");

        confirm.result();
        assertThat(takeAll("new")).containsExactly("1");
    }

    @Test
    void shouldKeepTheQueuesOfHiddenKeys() {
        bind("amq.direct", "full", "k");
        bind("amq.direct", "live", "hidden");
        send(persistent("amq.direct", "k", "1").hiddenKeys(List.of("hidden")));

        unbindLater("amq.direct", "full", "k");
        broker.settle();

        assertThat(takeAll("live")).containsExactly("1");
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldTellTheProtocolOfAPublishThatLosesItsLastQueue(boolean confirmed) {
        List<Message> returned = new ArrayList<>();
        producer.unroutableHandler(message -> returned.add(message) && confirmed);
        RecordingCallback<Void> confirm = sendBlocked("1");

        unbind("live");
        unbind("full");

        assertThat(returned).hasSize(1);
        assertThat(confirm.done).isTrue();
        assertThat(confirm.error == null).isEqualTo(confirmed);
        assertNothingIsLeft();
    }

    @Test
    void shouldReturnSpooledPublishesOnlyAsFastAsTheClientReads() {
        List<Message> returned = new ArrayList<>();
        List<Runnable> unread = new ArrayList<>();
        producer.unroutableHandler(new UnroutableHandler() {
            @Override
            public boolean onUnroutable(Message message) {
                return returned.add(message);
            }

            @Override
            public void whenReady(Runnable task) {
                unread.add(task);
            }
        });
        unbind("live");
        List<RecordingCallback<Void>> confirms =
                IntStream.range(0, 120).mapToObj(i -> sendBlocked(i + " ".repeat(20_000))).toList();
        assertThat(client.producers().flow().spool().journalBytes()).isPositive();

        unbind("full");

        for (int count = 1; count <= confirms.size(); count++) {
            assertThat(returned.size()).isEqualTo(count);
            client.does(unread.removeFirst());
        }
        confirms.forEach(RecordingCallback::result);
        assertNothingIsLeft();
    }

    @Test
    void shouldRejectAPublishWhoseExchangeIsDeleted() {
        operator.<Void>asks(reply -> operator.client.topology()
                .declareExchange(new ExchangeSpec("x", "direct", true, false, false, Map.of()), reply)).result();
        bind("x", "full", "k");
        RecordingCallback<Void> confirm = send(persistent("x", "k", "1"));

        operator.<Void>asks(reply -> operator.client.topology().deleteExchange("x", false, reply)).result();

        assertThat(confirm.error()).isInstanceOf(BrokerError.Unavailable.class);
        assertNothingIsLeft();
    }

    @Test
    void shouldRejectAPublishToAQueueNameThatOnlyARemovedDivertHasServed() {
        Divert divert = new Divert("d", "/", WildcardPattern.of("alias"), Divert.Side.QUEUE, null, true,
                List.of(new Divert.Target("full", Divert.Side.QUEUE, null)));
        var _ = broker.engine.addressSettings(LIMITS.withRouting(new RoutingRules(List.of(divert), List.of())));
        broker.settle();
        RecordingCallback<Void> confirm = send(persistent("", "alias", "1"));
        assertThat(confirm.done).isFalse();

        var _ = broker.engine.addressSettings(LIMITS);
        broker.settle();

        assertThat(confirm.error()).isInstanceOf(BrokerError.Unavailable.class);
        assertNothingIsLeft();
    }

    @Test
    void shouldReachNoNewQueueAfterThePermissionIsRevoked() {
        RecordingCallback<Void> confirm = sendBlocked("1");
        user.access().publish(new UserAccess(Map.of("/", VirtualHostPermissions.NONE), null));
        operator.binds("amq.fanout", "new");

        unbind("full");

        assertThat(confirm.error()).isInstanceOf(BrokerError.AccessRefused.class);
        assertThat(takeAll("new")).isEmpty();
    }

    @Test
    void shouldUnblockAConnectionAndItsCreditWhenAQueueUnderAnAlarmIsUnbound() {
        unbind("full");
        operator.binds("amq.fanout", "new");
        client.does(() -> {
            broker.engine.context(0).memory().alarms().memoryAlarm("memory", false);
            broker.queue("new").alarm().blocksProducers(true);
        });
        RecordingCallback<Void> confirm = sendBlocked("1");
        ProducerCredits credit =
                client.loop.call(() -> client.producers().openCredit("amq.fanout", "", new TestProducer(client.loop),
                        new ProducerCredits.Listener() {
                            @Override
                            public void onGranted(int messages) {}

                            @Override
                            public void onRevoked(int messages) {}
                        }));
        client.does(() -> credit.request(10, 1000));
        assertThat(credit.messages()).isZero();

        unbind("new");

        confirm.result();
        assertThat(credit.messages()).isEqualTo(10);
        assertThat(client.recoveredCalls).isEqualTo(client.lowCalls).isOne();
    }

    private RecordingCallback<Void> commitBlocked(boolean pagedOut) {
        Transaction transaction = client.loop.call(client.client::beginTransaction);
        RecordingCallback<Void> commit = client.asks(reply -> {
            transaction.publish(persistent("amq.fanout", "", "1"));
            transaction.publish(message("", "live", "2"));
            if (pagedOut) {
                client.producers().flow().spill();
            }
            transaction.commit(reply);
        });
        assertThat(commit.done).isFalse();
        return commit;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldCommitWithoutAQueueThatIsUnboundAcrossARestart(boolean pagedOut) {
        RecordingCallback<Void> commit = commitBlocked(pagedOut);

        unbind("full");

        commit.result();
        assertThat(operator.depth("live")).isEqualTo(2);
        broker = broker.crashAndReopen();
        assertThat(Stream.of("live", "full").map(broker.connect(0)::depth)).containsExactly(1L, 1L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldCommitToANewQueueOrFailAsAWhole(boolean pagedOut) {
        RecordingCallback<Void> commit = commitBlocked(pagedOut);
        operator.binds("amq.fanout", "new");

        unbind("full");

        assertThat(commit.done).isTrue();
        assertThat(commit.error != null).isEqualTo(pagedOut);
        assertThat(takeAll("new")).hasSize(pagedOut ? 0 : 1);
        assertThat(takeAll("live")).hasSize(pagedOut ? 0 : 2);
        assertNothingIsLeft();
    }

    private List<String> reject(String exchange, int count) {
        operator.declaresDurable("q",
                Map.of("x-dead-letter-exchange", exchange, "x-dead-letter-strategy", "at-least-once"));
        List<String> texts = IntStream.range(0, count).mapToObj(String::valueOf).toList();
        for (String text : texts) {
            operator.publishes(persistent("", "q", text));
            operator.settles(operator.gets("q"), Delivery.Outcome.REJECTED).result();
        }
        return texts;
    }

    @Test
    void shouldDeadLetterWithoutAQueueThatIsUnbound() {
        List<String> texts = reject("amq.fanout", 5);

        unbind("full");

        assertThat(takeAll("live")).isEqualTo(texts);
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(strings = {"amq.fanout", "missing"})
    void shouldBrowseAndPurgePendingDeadLetters(String exchange) {
        reject(exchange, 300);
        var page = broker.engine.operations(null).browse(new AdminCaller(user, "test"), "/", "q",
                new MessageAdmin.Browse(MessageSelection.ALL, 1000));
        broker.settle();
        assertThat(page.join().messages()).hasSize(300).allMatch(each -> each.state() == MessageState.DEAD_LETTERING);

        var preview = broker.engine.operations(null).previewPurge(new AdminCaller(user, "test"), "/", "q");
        broker.settle();
        assertThat(preview.join().messages()).isEqualTo(300);
        assertThat(operator.<Long>asks(reply -> operator.client.topology().purgeQueue("q", reply)).result())
                .isEqualTo(300);

        assertThat(takeAll("full")).containsExactly("old");
        assertNothingIsLeft();
        broker = broker.crashAndReopen();
        assertThat(broker.queues()).allMatch(queue -> queue.account().usedBytes() == 0);
    }

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void shouldNotRestoreAQueueThatHasDroppedTheMessage(boolean transacted, boolean hasOtherQueue) {
        operator.declaresDurable("drops", Map.of());
        operator.publishes(persistent("", "drops", "old"));
        Stream.of("drops", "full", "also-full", "live").limit(hasOtherQueue ? 4 : 3)
                .forEach(queue -> bind("amq.direct", queue, "k"));
        Message message = persistent("amq.direct", "k", "1");
        RecordingCallback<Void> confirm = !transacted ? send(message) : client.asks(reply -> {
            Transaction transaction = client.client.beginTransaction();
            transaction.publish(message);
            transaction.commit(reply);
        });
        assertThat(takeAll("drops")).containsExactly("old");

        for (String queue : List.of("full", "also-full")) {
            assertThat(confirm.done).isFalse();
            unbindLater("amq.direct", queue, "k");
            broker.settle();
        }

        confirm.result();
        assertThat(takeAll("drops")).isEmpty();
        assertThat(takeAll("live")).hasSize(hasOtherQueue ? 1 : 0);
        assertNothingIsLeft();
    }
}
