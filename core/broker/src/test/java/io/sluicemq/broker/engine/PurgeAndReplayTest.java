package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.HISTORY_MAX_AGE;
import static io.sluicemq.broker.settings.AddressConfigKeys.HISTORY_MAX_SIZE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageAdmin.Browse;
import io.sluicemq.api.admin.MessageOperationStatus;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.MessageState;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.admin.PurgePreview;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** A purge and a replay restore an equal queue, whatever its age and with a restart at any point. */
class PurgeAndReplayTest {
    private static final AdminCaller ANN = new AdminCaller(UserPrincipal.named("ann", UserAccess.ALL), "test");
    private static final AddressRule HISTORY = AddressRule.of("#").with(HISTORY_MAX_AGE, Duration.ofMillis(900));

    /** Longer than the history keeps anything, and for a crash, longer than it buffers an event. */
    private static final long BEYOND_HISTORY_MILLIS = 1200;

    private static final long DAY_MILLIS = Duration.ofDays(1).toMillis();

    private enum Restart {
        NEVER,
        BEFORE_PURGE,
        BEFORE_REPLAY,
        AFTER_REPLAY
    }

    /** Everything about a queued message that a consumer or an operator can see, except its age and its ID. */
    private record Queued(String body, MessageState state, String exchange, String key, int priority, boolean durable,
            List<DeadLetterEvent> deaths, long dueMillis, long expiryMillis, boolean redelivered, int deliveryCount) {
        static Queued of(MessageView view) {
            Message message = view.message();
            return new Queued(new String(message.body(), UTF_8), view.state(), message.exchange(), message.routingKey(),
                    message.priority(), message.durable(), message.deaths(), message.notBeforeMillis(),
                    message.ttlMillis() == Message.NO_TTL ? 0 : message.publishedMillis() + message.ttlMillis(),
                    view.redelivered(), view.deliveryCount());
        }
    }

    private JournaledTestBroker broker;
    private BrokerAdmin admin;
    private TestClient client;

    private void start(long memoryBytes, AddressRule... rules) {
        use(JournaledTestBroker.open(
                new Setup(2).withMemory(memoryBytes).withAddressSettings(new AddressSettings(List.of(rules)))));
    }

    private void startWithQueue(AddressRule... rules) {
        start(1 << 20, rules);
        client.declaresDurable("q", Map.of());
    }

    private void use(JournaledTestBroker next) {
        broker = next;
        admin = broker.engine.operations(null);
        client = broker.connect(1);
    }

    private long now() {
        return broker.loops.currentTimeMillis();
    }

    private static Message message(String exchange, String key, String body, boolean durable, int priority, long ttl) {
        return new Message(TestBroker.TestFormat.INSTANCE, exchange, key, List.of(), new byte[0], body.getBytes(UTF_8),
                durable,
                priority, ttl, null);
    }

    private void send(String queue, String... bodies) {
        Stream.of(bodies).forEach(body -> client.publishes(message("", queue, body, true, 0, Message.NO_TTL)));
    }

    private List<MessageView> browse(String queue) {
        return broker.await(admin.browseTraceable(ANN, "/", queue, new Browse(MessageSelection.ALL, 1 << 20)))
                .messages();
    }

    private List<Queued> contents() {
        return browse("q").stream().map(Queued::of).toList();
    }

    private MessageOperationStatus replay(String reason, long sinceMillis) {
        return replay("q", reason, sinceMillis);
    }

    private MessageOperationStatus replay(String queue, String reason, long sinceMillis) {
        return broker.await(admin.replay(ANN, "/", queue,
                new HistoryQuery(Set.of(), "", sinceMillis, Long.MAX_VALUE, reason, Long.MAX_VALUE),
                MessageAction.toQueue(MessageAction.Kind.REPLAY, queue), _ -> {}, new CompletableFuture<>()));
    }

    /** Declares two queues that receive the same messages and dead-letter them to "q". */
    private void declareSources() {
        for (String each : List.of("left", "right")) {
            client.declaresDurable(each, Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "q"));
            client.binds("amq.fanout", each);
        }
    }

    private void deadLetterTwice(Message message) {
        client.publishes(message);
        client.settles(client.gets("left"), Outcome.REJECTED);
        client.settles(client.gets("right"), Outcome.REJECTED);
    }

    private void fill(SplittableRandom random, String prefix, int count) {
        for (int i = 0; i < count; i++) {
            String body = prefix + i + " ".repeat(random.nextInt(8) == 0 ? random.nextInt(4000) : 0);
            boolean durable = random.nextInt(4) > 0;
            int priority = random.nextInt(5);
            long ttl = random.nextInt(4) == 0 ? 2 * DAY_MILLIS + random.nextInt(1000) : Message.NO_TTL;
            switch (random.nextInt(8)) {
                case 0 -> deadLetterTwice(message("amq.fanout", "key", body, durable, priority, ttl));
                case 1 -> client.publishes(message("", "q", body, durable, priority, ttl)
                        .delay(now(), DAY_MILLIS + random.nextInt(5)));
                case 2 -> client.publishes(message("", "q", body, durable, priority, ttl).delay(now(), 1));
                case 3 -> failOrConsume(random);
                default -> client.publishes(message("", "q", body, durable, priority, ttl));
            }
            broker.advanceMillis(random.nextInt(4) == 0 ? 2 : 0);
        }
        broker.advanceMillis(5);
    }

    private void failOrConsume(SplittableRandom random) {
        List<Delivery> taken = new ArrayList<>();
        for (long left = Math.min(3, client.depth("q")); left > 0; left--) {
            taken.add(client.gets("q"));
        }
        taken.forEach(each -> client.settles(each, random.nextInt(4) == 0 ? Outcome.ACCEPTED : Outcome.REQUEUED));
    }

    private void restart(boolean crash) {
        client.closes();
        use(crash ? broker.crashAndReopen() : broker.stopAndReopen());
    }

    static IntStream seeds() {
        return IntStream.range(0, 24 * Integer.getInteger("test.effort", 1));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void shouldRestoreAnEqualQueue(int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        Restart restart = Restart.values()[seed % Restart.values().length];
        boolean crash = random.nextBoolean();
        boolean olderThanHistory = random.nextInt(4) == 0;
        start(random.nextBoolean() ? 256 << 10 : 16 << 20,
                olderThanHistory ? new AddressRule[0] : new AddressRule[] {HISTORY});
        Map<String, Object> arguments = random.nextBoolean() ? Map.of("x-max-priority", 3) : Map.of();
        client.declaresDurable("q", arguments);
        declareSources();
        fill(random, "old", random.nextInt(8) == 0 ? 400 : 1 + random.nextInt(40));
        if (olderThanHistory) {
            AddressSettings settings = new AddressSettings(List.of(HISTORY));
            client.closes();
            use(broker.stopAndReopen(broker.setup.withAddressSettings(settings)));
        }
        broker.advanceMillis(random.nextBoolean() ? BEYOND_HISTORY_MILLIS : 0);
        fill(random, "new", random.nextInt(20));
        if (restart == Restart.BEFORE_PURGE) {
            restart(crash);
        }

        for (int round = random.nextInt(2); round < 2; round++) {
            List<Queued> before = contents();
            PurgePreview preview = broker.await(admin.previewPurge(ANN, "/", "q"));
            assertThat(preview).isEqualTo(new PurgePreview(before.size(), preview.bytes(), 900, null));
            broker.await(admin.purge(ANN, "/", "q"));
            assertThat(contents()).isEmpty();
            if (restart == Restart.BEFORE_REPLAY) {
                restart(crash);
            }
            broker.advanceMillis(random.nextInt(3) == 0 ? 850 : 0);

            MessageOperationStatus status = replay("purged", 0);

            assertThat(status.processed()).isEqualTo(before.size());
            assertThat(status.skipped()).isZero();
            assertThat(contents()).isEqualTo(before);
            if (restart == Restart.AFTER_REPLAY) {
                broker.advanceMillis(100);
                restart(crash);
                assertThat(contents()).isEqualTo(before.stream().filter(Queued::durable).toList());
            }
            assertThat(replay("purged", 0).processed()).as("a second replay").isZero();
        }
    }

    @Test
    void shouldAgeEachMessageFromItsRemovalAndKeepTheOrder() {
        startWithQueue(HISTORY);
        declareSources();
        send("q", "old");
        deadLetterTwice(message("amq.fanout", "key", "dead", true, 0, Message.NO_TTL));
        broker.advanceMillis(BEYOND_HISTORY_MILLIS);
        send("q", "new");
        List<Queued> before = contents();
        long since = now();
        before.forEach(_ -> client.settles(client.gets("q"), Outcome.ACCEPTED));
        broker.advanceMillis(850);

        assertThat(replay("acknowledged", since).error()).isNull();
        assertThat(contents()).isEqualTo(before);

        broker.await(admin.apply(ANN, "/", "q", MessageSelection.ALL, MessageAction.of(MessageAction.Kind.DELETE)));
        broker.advanceMillis(BEYOND_HISTORY_MILLIS);
        assertThat(replay("deleted", 0).processed()).isZero();
        assertThat(broker.retainedRecords()).isZero();
    }

    @Test
    void shouldRestoreDeletedMessagesAndADeletedQueue() {
        startWithQueue(HISTORY);
        send("q", "a", "b");
        client.settles(client.gets("q"), Outcome.REQUEUED);
        broker.advanceMillis(BEYOND_HISTORY_MILLIS);
        List<Queued> before = contents();

        broker.await(admin.apply(ANN, "/", "q", MessageSelection.ALL, MessageAction.of(MessageAction.Kind.DELETE)));
        assertThat(replay("deleted", now()).error()).isNull();
        assertThat(contents()).isEqualTo(before);

        broker.advanceMillis(BEYOND_HISTORY_MILLIS);
        broker.await(admin.deleteQueue(ANN, "/", "q", false, false));
        client.declaresDurable("q", Map.of());
        assertThat(replay("queue-deleted", now()).error()).isNull();
        assertThat(contents()).isEqualTo(before);
    }

    @Test
    void shouldReplayAnExpiredMessageThatWasPagedOutWithoutItsTimeToLive() {
        startWithQueue(HISTORY);
        client.publishes(message("", "q", "a", true, 0, BEYOND_HISTORY_MILLIS));
        restart(false);
        broker.advanceMillis(BEYOND_HISTORY_MILLIS + 200);

        assertThat(replay("expired", 0).processed()).isOne();
        assertThat(contents()).map(Queued::expiryMillis).containsExactly(0L);
    }

    @Test
    void shouldRestoreTheDeadLettersThatArriveDuringAPurge() {
        startWithQueue(HISTORY);
        declareSources();
        send("q", "a", "b");
        restart(false); // the messages are now in the journal, so the purge waits for the disk
        client.publishes(message("amq.fanout", "key", "late", true, 0, Message.NO_TTL));
        Delivery late = client.gets("left");
        broker.pauseDisk();
        CompletableFuture<Long> purge = admin.purge(ANN, "/", "q");
        broker.settle();
        client.settles(late, Outcome.REJECTED);
        broker.resumeDisk();

        assertThat(broker.await(purge)).isEqualTo(3);
        assertThat(replay("purged", 0).error()).isNull();
        assertThat(contents()).map(each -> each.body() + each.deaths().size()).containsExactly("a0", "b0", "late1");
    }

    /** Starts a purge that has saved its first messages and waits for the disk. */
    private CompletableFuture<Long> stalledPurge() {
        broker.pauseDisk();
        CompletableFuture<Long> purge = admin.purge(ANN, "/", "q");
        broker.settle();
        assertThat(purge).isNotDone();
        return purge;
    }

    /** Fills the queue with more than the journal takes at once, and then adds a history without a restart. */
    private void fillBeforeHistory(long delayMillis) {
        start(64 << 20);
        client.declaresDurable("q", Map.of("x-max-priority", 3));
        IntStream.range(0, 40).forEach(i -> client.publishes(
                message("", "q", i + " ".repeat(4000), true, i % 2, Message.NO_TTL).delay(now(), delayMillis)));
        broker.await(broker.engine.addressSettings(new AddressSettings(List.of(HISTORY))));
    }

    @Test
    void shouldNotRestoreAMessageFromBeforeTheHistoryThatIsDeliveredDuringThePurge() {
        fillBeforeHistory(0);
        List<String> before = contents().stream().map(Queued::body).toList();
        CompletableFuture<Long> purge = stalledPurge();
        client.settles(client.gets("q"), Outcome.ACCEPTED);
        Delivery held = client.gets("q");
        client.settles(client.gets("q"), Outcome.REQUEUED);
        broker.resumeDisk();
        assertThat(broker.await(purge)).isEqualTo(38);
        client.settles(held, Outcome.ACCEPTED);

        assertThat(replay("purged", 0).error()).isNull();
        assertThat(contents()).map(Queued::body).isEqualTo(before.subList(2, 40));
        assertThat(replay("acknowledged", 0).processed()).isOne();
        assertThat(contents()).map(Queued::body).containsOnlyOnce(before.getFirst());
    }

    @ParameterizedTest
    @CsvSource({"true, 0", "false, 0", "true, 50000", "false, 50000"})
    void shouldNotRestoreAMessageThatAMoveHoldsDuringThePurge(boolean completes, long delayMillis) {
        startWithQueue(HISTORY, AddressRule.of("full").with(AddressConfigKeys.MAX_SIZE_MESSAGES, 1L)
                .with(AddressConfigKeys.ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK));
        client.declaresDurable("full", Map.of());
        send("full", "first");
        Stream.of("a", "b", "c").forEach(
                body -> client.publishes(message("", "q", body, true, 0, Message.NO_TTL).delay(now(), delayMillis)));
        CompletableFuture<Void> cancellation = new CompletableFuture<>();
        CompletableFuture<MessageOperationStatus> move = admin.apply(ANN, "/", "q", MessageSelection.ALL.first(1),
                MessageAction.toQueue(MessageAction.Kind.MOVE, "full"), _ -> {}, cancellation);
        broker.settle();

        assertThat(broker.await(admin.purge(ANN, "/", "q"))).isEqualTo(2);
        if (completes) {
            client.settles(client.gets("full"), Outcome.ACCEPTED);
        } else {
            cancellation.complete(null);
        }
        broker.await(move);

        assertThat(replay("purged", 0).error()).isNull();
        assertThat(contents()).map(Queued::body).isEqualTo(completes ? List.of("b", "c") : List.of("a", "b", "c"));
    }

    @Test
    void shouldHoldScheduledMessagesUntilThePurgeHasSavedThem() {
        fillBeforeHistory(5000);
        CompletableFuture<Long> purge = stalledPurge();
        broker.loops.advance(Duration.ofSeconds(6).toNanos());
        assertThat(client.depth("q")).isZero();

        broker.resumeDisk();

        assertThat(broker.await(purge)).isEqualTo(40);
        assertThat(replay("purged", now() - 100).error()).isNull();
        assertThat(client.depth("q")).isEqualTo(40);
    }

    @ParameterizedTest
    @CsvSource({
        "purged, true, 300, 300", "deleted, true, 300, 300", "purged, false, 300, 300", "purged, true, 700, 0",
        "purged, false, 700, 1000", "acknowledged, true, 300, 1000"})
    void shouldContinueTheTimeToLiveOfTheQueueAfterAnUndoneRemoval(String reason, boolean hasTarget, long absentMillis,
            long remainingMillis) {
        start(1 << 20, HISTORY);
        client.declaresDurable("due", Map.of());
        client.declaresDurable("q", hasTarget
                ? Map.of("x-message-ttl", 1000, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "due")
                : Map.of("x-message-ttl", 1000));
        send("q", "a", "b");
        broker.advanceMillis(400);
        switch (reason) {
            case "purged" -> broker.await(admin.purge(ANN, "/", "q"));
            case "deleted" -> broker.await(
                    admin.apply(ANN, "/", "q", MessageSelection.ALL, MessageAction.of(MessageAction.Kind.DELETE)));
            default -> contents().forEach(_ -> client.settles(client.gets("q"), Outcome.ACCEPTED));
        }
        broker.advanceMillis(absentMillis);

        assertThat(replay(reason, 0).processed()).isEqualTo(2);
        if (remainingMillis > 0) {
            restart(false);
            broker.advanceMillis(remainingMillis - 50);
            assertThat(contents()).hasSize(2);
        }
        broker.advanceMillis(100);

        assertThat(contents()).isEmpty();
        assertThat(browse("due")).map(each -> Queued.of(each).body())
                .isEqualTo(hasTarget ? List.of("a", "b") : List.of());
    }

    @Test
    void shouldPreviewAndUndoThePurgeOfADelayedExchangeWithTheHistoryOfThatExchange() {
        String queue = "amq.delayed.later";
        start(1 << 20);
        client.<Void>asks(reply -> client.client.topology().declareExchange(
                new ExchangeSpec("later", "x-delayed-message", true, false, false, Map.of("x-delayed-type", "fanout")),
                reply)).result();
        client.publishes(new Message(TestBroker.TestFormat.INSTANCE, "later", "", List.of(),
                (TestBroker.TestFormat.DELAY_PREFIX + DAY_MILLIS).getBytes(UTF_8), new byte[1], true, 0, Message.NO_TTL,
                null));
        assertThat(broker.await(admin.previewPurge(ANN, "/", queue)).obstacle())
                .startsWith("the delayed exchange has no history");
        broker.await(broker.engine.addressSettings(
                new AddressSettings(List.of(AddressRule.of("later").with(HISTORY_MAX_AGE, Duration.ofHours(1))))));
        List<Queued> before = browse(queue).stream().map(Queued::of).toList();

        PurgePreview preview = broker.await(admin.previewPurge(ANN, "/", queue));
        broker.await(admin.purge(ANN, "/", queue));

        assertThat(preview).isEqualTo(new PurgePreview(1, preview.bytes(), Duration.ofHours(1).toMillis(), null));
        assertThat(replay(queue, "purged", 0).error()).isNull();
        assertThat(browse(queue)).map(Queued::of).hasSize(1).isEqualTo(before);
    }

    @Test
    void shouldRefuseAPurgeWhoseMessagesTheJournalDoesNotTake() {
        start(64 << 20, HISTORY); // no message is paged, so the purge needs no read
        client.declaresDurable("q", Map.of());
        send("q", Stream.generate(() -> "x".repeat(4000)).limit(40).toArray(String[]::new));
        CompletableFuture<Long> purge = stalledPurge();
        client.publishes(message("", "q", "later", false, 0, Message.NO_TTL).delay(now(), 5000));
        broker.loops.advance(Duration.ofSeconds(11).toNanos());
        broker.settle();
        broker.resumeDisk();

        assertThat(purge.exceptionNow()).hasMessageContaining("no message was removed");
        assertThat(replay("purged", 0).processed()).isZero();
        assertThat(client.depth("q")).as("with the message that was held").isEqualTo(41);
        assertThat(broker.await(admin.purge(ANN, "/", "q"))).isEqualTo(41);
        assertThat(replay("purged", 0).processed()).isEqualTo(41);
    }

    @Test
    void shouldSayBeforehandWhyAPurgeCannotBeUndone() {
        startWithQueue(AddressRule.of("q").with(HISTORY_MAX_SIZE, 3000L));
        client.declaresDurable("other", Map.of());
        send("q", "x".repeat(1000));

        assertThat(broker.await(admin.previewPurge(ANN, "/", "q")).obstacle()).contains("history-max-size");
        assertThat(broker.await(admin.previewPurge(ANN, "/", "other")).obstacle()).contains("no history");
        assertThat(broker.await(admin.purge(ANN, "/", "q"))).isOne();
    }

    @Test
    void shouldTraceAnOldMessageByTheIdThatABrowserShowsAfterItHasLeft() {
        startWithQueue(HISTORY);
        send("q", "a", "b");
        broker.advanceMillis(BEYOND_HISTORY_MILLIS);
        String id = browse("q").getLast().id();
        broker.await(admin.purge(ANN, "/", "q"));
        restart(false);

        assertThat(broker.await(admin.trace(ANN, "/", new HistoryQuery(Set.of(id), "", 0, Long.MAX_VALUE, "", 10)))
                .messages()).singleElement().satisfies(trace -> {
                    assertThat(trace.events()).map(each -> each.kind()).containsExactly("browsed", "removed");
                    assertThat(trace.states()).isEqualTo(Map.of("q", "purged"));
                });
    }
}
