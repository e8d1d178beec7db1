package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.persistent;
import static io.sluicemq.broker.settings.AddressConfigKeys.AUTO_DELETE_DELAY;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.vhost.VirtualHost;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Shared definitions while shards hang, crash or are cut off. */
class ShardFailureTest {

    private static final QueueSpec ORDERS = new QueueSpec("orders", true, false, false, Map.of());
    private static final BindingSpec BINDING = new BindingSpec("amq.direct", "orders", false, "key", Map.of());

    private final TestShards shards = new TestShards();

    @BeforeEach
    void start() {
        for (String name : TestShards.NAMES) {
            shards.start(name, JournaledTestBroker.fresh(2));
            shards.connect(name);
        }
    }

    private TestClient client(String shard) {
        return shards.broker(shard).connect(1);
    }

    private VirtualHost host(String shard) {
        return ((ServerSession) client(shard).client).host();
    }

    private RecordingCallback<QueueStatus> declare(String shard, QueueSpec queue) {
        TestClient client = client(shard);
        return shards.ask(client, reply -> client.client.topology().declareQueue(queue, reply));
    }

    private RecordingCallback<Long> delete(String shard, boolean ifEmpty) {
        TestClient client = client(shard);
        return shards.ask(client, reply -> client.client.topology().deleteQueue("orders", false, ifEmpty, reply));
    }

    private RecordingCallback<Void> bind(String shard) {
        TestClient client = client(shard);
        return shards.ask(client, reply -> client.client.topology().bind(BINDING, reply));
    }

    private void pause(String shard, boolean paused) {
        TestClient client = client(shard);
        shards.<Void>ask(client,
                reply -> ((ServerSession) client.client).topology().pauseQueue("orders", paused, reply)).result();
    }

    private void publish(String shard) {
        client(shard).publishesConfirmed(persistent("", "orders", "confirmed")).result();
    }

    /** Returns the messages of each partition, or -1 for a missing one. */
    private List<Long> depths() {
        return TestShards.NAMES.stream()
                .map(name -> host(name).table().queue("orders") instanceof QueueProxy proxy
                        ? proxy.queue().account().usedMessages()
                        : -1L)
                .toList();
    }

    private static void assertUnavailable(RecordingCallback<?> response, String shard) {
        assertThat(response.error()).isInstanceOfSatisfying(BrokerError.Unavailable.class,
                error -> assertThat(error.reason()).contains("shard '" + shard + "'"));
    }

    @Test
    void shouldWaitOnlyOnceForAShardThatHangs() {
        shards.hung.add("c");
        RecordingCallback<QueueStatus> first = declare("b", ORDERS);
        shards.advanceMillis(2_800);
        assertThat(first.done).isFalse();
        shards.advanceMillis(300);
        first.result();
        bind("b").result();

        shards.hung.clear();
        shards.advanceMillis(1);
        assertThat(host("c").table().hasBinding("amq.direct", "orders", "key")).isTrue();
    }

    @Test
    void shouldAnswerARepeatedBindingOnlyWhenAllShardsHaveIt() {
        declare("a", ORDERS).result();
        shards.hung.add("c");
        bind("a");
        RecordingCallback<Void> repeated = bind("b");
        assertThat(repeated.done).isFalse();

        shards.hung.clear();
        shards.advanceMillis(1);
        repeated.result();
    }

    @Test
    void shouldRefuseOnlyChangesWithoutTheOwner() {
        declare("b", ORDERS).result();
        bind("b").result();
        shards.disconnect("a");

        declare("b", ORDERS).result();
        bind("b").result();
        declare("b", new QueueSpec("mine", false, true, false, Map.of())).result();
        assertUnavailable(declare("b", new QueueSpec("new", true, false, false, Map.of())), "a");
        assertUnavailable(delete("b", false), "a");
    }

    @Test
    void shouldNotPurgeOrCheckAConditionWithoutAllShards() {
        declare("b", ORDERS).result();
        publish("c");
        shards.disconnect("c");
        TestClient client = client("b");

        assertUnavailable(shards.<Long>ask(client, reply -> client.client.topology().purgeQueue("orders", reply)), "c");
        assertUnavailable(delete("b", true), "c");
        assertThat(depths()).containsExactly(0L, 0L, 1L);
    }

    @Test
    void shouldBringBackAQueueThatReceivedAMessageAfterItWasFoundEmpty() {
        declare("a", ORDERS).result();
        bind("a").result();
        shards.hung.add("b");
        delete("a", true); // c has answered the check, and the owner waits for b
        publish("c");
        shards.hung.clear();
        shards.advanceMillis(10);

        assertThat(depths()).containsExactly(0L, 0L, 1L);
        assertThat(host("b").table().hasBinding("amq.direct", "orders", "key")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldApplyMissedDeletionsAfterTheOwnerHasRestarted(boolean checkpoint) {
        TestClient client = client("a");
        declare("a", ORDERS).result();
        bind("a").result();
        shards.<Void>ask(client, reply -> client.client.topology()
                .declareAddress(new AddressSpec("news", Set.of(RoutingType.MULTICAST)), reply)).result();
        assertThat(host("c").table().address("news")).isNotNull();
        publish("c");
        shards.disconnect("c");
        delete("b", false).result();
        declare("b", ORDERS).result();
        shards.<Void>ask(client, reply -> client.client.topology().deleteAddress("news", reply)).result();
        if (checkpoint) {
            shards.broker("a").checkpoint();
        }
        shards.crash("a");
        shards.connect("a");
        shards.crash("c");
        shards.connect("c");

        assertThat(depths()).containsOnly(0L);
        assertThat(host("c").table().hasBindingsToQueue("orders")).isFalse();
        assertThat(host("c").table().address("news")).isNull();
        assertThat(host("a").deletionLog().after(0)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldKeepMessagesThatMayBeMeantForANewQueueWithTheSameName(boolean crashes) {
        declare("a", ORDERS).result();
        shards.disconnect("c");
        delete("a", false).result();
        declare("a", ORDERS).result();
        shards.advanceMillis(4_000);
        publish("c");
        if (crashes) {
            shards.crash("c");
        }
        shards.connect("c");

        assertThat(depths()).containsExactly(0L, 0L, 1L);
    }

    @Test
    void shouldKeepWhatAnOwnerWithoutItsDataDoesNotKnow() {
        declare("a", ORDERS).result();
        bind("a").result();
        publish("c");
        shards.disconnect("a");
        shards.start("a", JournaledTestBroker.fresh(2));
        shards.connect("a");

        assertThat(depths()).containsExactly(0L, 0L, 1L);
        assertThat(host("a").table().hasBinding("amq.direct", "orders", "key")).isTrue();
    }

    @Test
    void shouldHoldNewSessionsUntilTheCatchUpOrItsTimeout() {
        for (boolean reachesOwner : List.of(true, false)) {
            shards.crash("c");
            RecordingCallback<BrokerSession> opened = openSession("c");
            shards.advanceMillis(4_800);
            assertThat(opened.done).isFalse();
            if (reachesOwner) {
                shards.connect("c");
            } else {
                shards.advanceMillis(300);
            }
            opened.result();
        }
    }

    @Test
    void shouldHoldNewSessionsWhileAConnectedOwnerIsSlowToStartTheCatchUp() {
        shards.crash("c");
        RecordingCallback<BrokerSession> opened = openSession("c");
        shards.hung.add("a");
        shards.connect("c");
        shards.advanceMillis(8_000);
        assertThat(opened.done).isFalse();

        shards.hung.clear();
        shards.advanceMillis(1_000);
        opened.result();
    }

    @Test
    void shouldServeWithTheStoredDefinitionsIfAConnectedOwnerNeverStartsTheCatchUp() {
        shards.crash("c");
        RecordingCallback<BrokerSession> opened = openSession("c");
        shards.hung.add("a");
        shards.connect("c");
        shards.advanceMillis(29_000);
        assertThat(opened.done).isFalse();
        shards.advanceMillis(2_000);
        opened.result();
    }

    @Test
    void shouldLetABridgeDeclareItsQueuesOnANewShard() {
        shards.disconnect("c");
        shards.start("c", JournaledTestBroker.fresh(2));
        JournaledTestBroker broker = shards.broker("c");
        TestClient client = new TestClient(broker, broker.loops.get(1));
        RecordingCallback<BrokerSession> opened =
                shards.ask(client, reply -> broker.engine.connectForDeclarations(specOf(client), client.loop, reply));
        shards.advanceMillis(5_100);
        opened.result();
    }

    @Test
    void shouldRefuseSessionsOnANewShardUntilItHasTheDefinitions() {
        shards.disconnect("c");
        shards.start("c", JournaledTestBroker.fresh(2));
        RecordingCallback<BrokerSession> held = openSession("c");
        shards.advanceMillis(5_100);
        assertThat(held.error).isEqualTo(new BrokerError.Unavailable(
                "shard 'c' has not yet received the definitions of virtual host '/' from the owner, shard 'a'"));
        assertThat(openSession("c").error).isEqualTo(held.error);

        shards.connect("c");
        openSession("c").result();
    }

    @ParameterizedTest
    @CsvSource({"5100, false, true", "5100, false, false", "4900, false, true", "5100, true, true"})
    void shouldHoldSessionsOnANewShardThatReplacesTheOwner(int afterMillis, boolean restarts,
            boolean reachesAnotherShard) {
        declare("a", ORDERS).result();
        bind("a").result();
        shards.disconnect("c");
        shards.start("c", JournaledTestBroker.fresh(2));
        shards.advanceMillis(afterMillis);
        shards.disconnect("a");
        shards.changeOwner("c");
        if (restarts) {
            shards.broker("c").checkpoint();
            shards.crash("c");
        }
        RecordingCallback<BrokerSession> opened = openSession("c");
        shards.advanceMillis(4_000);
        assertThat(opened.done).isFalse();

        if (reachesAnotherShard) {
            shards.hung.add("b");
            shards.connect("c");
            shards.advanceMillis(8_000);
            assertThat(opened.done).isFalse();
            shards.hung.clear();
        }
        shards.advanceMillis(1_100);

        opened.result();
        assertThat(host("c").table().hasBinding("amq.direct", "orders", "key")).isEqualTo(reachesAnotherShard);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldLetNewShardsWaitOnlyForAShardThatMayHaveDefinitions(boolean thirdIsNew) {
        declare("b", ORDERS).result();
        bind("b").result();
        TestShards.NAMES.forEach(shards::disconnect);
        shards.changeOwner("b");
        shards.start("a", JournaledTestBroker.fresh(2));
        shards.start("c", JournaledTestBroker.fresh(2));
        shards.changeOwner("c");
        if (thirdIsNew) {
            shards.start("b", JournaledTestBroker.fresh(2));
        }
        shards.connect("a");
        shards.connect("c");
        RecordingCallback<BrokerSession> onOwner = openSession("c");
        RecordingCallback<BrokerSession> onFollower = openSession("a");
        shards.advanceMillis(4_000);
        assertThat(List.of(onOwner.done, onFollower.done)).containsOnly(false);

        shards.connect("b");
        shards.advanceMillis(500);

        onOwner.result();
        onFollower.result();
        assertThat(host("a").table().hasBinding("amq.direct", "orders", "key")).isEqualTo(!thirdIsNew);
    }

    private RecordingCallback<BrokerSession> openSession(String shard) {
        JournaledTestBroker broker = shards.broker(shard);
        TestClient client = new TestClient(broker, broker.loops.get(1));
        return shards.ask(client, reply -> broker.engine.connect(specOf(client), client.loop, reply));
    }

    private static SessionSpec specOf(TestClient client) {
        return new SessionSpec("/", UserPrincipal.named("guest", UserAccess.ALL), "test", "test", "", client);
    }

    @Test
    void shouldDeleteAnUnusedQueueOnceAllShardsAreBackAndEmpty() {
        AddressSettings settings =
                new AddressSettings(List.of(AddressRule.of("#").with(AUTO_DELETE_DELAY, Duration.ofSeconds(1))));
        TestShards.NAMES.forEach(name -> shards.broker(name).engine.addressSettings(settings));
        declare("b", ORDERS.with(QueueSpec.AUTO_CREATED, true)).result();
        publish("c");
        shards.advanceMillis(3_000);
        assertThat(depths()).containsExactly(0L, 0L, 1L);

        shards.disconnect("b");
        TestClient client = client("c");
        client.settles(client.gets("orders"), Delivery.Outcome.ACCEPTED).result();
        shards.advanceMillis(3_000);
        assertThat(depths()).containsOnly(0L);
        shards.connect("b");
        shards.advanceMillis(3_000);
        assertThat(depths()).containsOnly(-1L);
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "c"})
    void shouldAutoDeleteAQueueWhoseLastConsumerWasOnAShardThatCrashed(String shard) {
        declare("b", new QueueSpec("orders", false, false, true, Map.of())).result();
        client(shard).consumes("orders", 0);
        shards.advanceMillis(1);
        shards.crash(shard);
        shards.connect(shard);
        assertThat(depths()).containsOnly(0L);

        shards.advanceMillis(3_000);
        assertThat(depths()).containsOnly(-1L);
    }

    @Test
    void shouldExpireAQueueOnlyWhenNoShardUsesIt() {
        declare("b", ORDERS.with("x-expires", 1_000)).result();
        publish("b");
        TestClient client = client("c");
        client.consumes("orders", 0);
        shards.advanceMillis(3_000);
        assertThat(depths()).containsExactly(0L, 1L, 0L);

        client.closes();
        shards.advanceMillis(900);
        assertThat(depths()).containsExactly(0L, 1L, 0L);
        shards.advanceMillis(200);
        assertThat(depths()).containsOnly(-1L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldDeleteAnUnusedQueueWhoseLastConsumerWasOnARemovedShard(boolean expires) {
        declare("b", expires ? ORDERS.with("x-expires", 1_000) : new QueueSpec("orders", false, false, true, Map.of()))
                .result();
        declare("b", new QueueSpec("never consumed", false, false, true, Map.of())).result();
        client("c").consumes("orders", 0);
        shards.advanceMillis(3_000);

        shards.remove("c");
        shards.advanceMillis(1);

        assertThat(depths()).startsWith(-1L, -1L);
        assertThat(host("a").table().queue("never consumed")).isNotNull();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldDeleteAnAutoDeleteExchangeWhoseLastBindingWasOnARemovedShard(boolean ownerRestarts) {
        TestClient client = client("b");
        for (String name : List.of("abandoned", "in use", "never bound")) {
            ExchangeSpec spec = new ExchangeSpec(name, "fanout", true, true, false, Map.of());
            shards.<Void>ask(client, reply -> client.client.topology().declareExchange(spec, reply)).result();
        }
        bindExclusiveQueue("c", "abandoned");
        bindExclusiveQueue("b", "abandoned").closes();
        bindExclusiveQueue("b", "in use");
        bindExclusiveQueue("a", "in use").closes();
        shards.advanceMillis(1);
        if (ownerRestarts) {
            shards.crash("a");
            shards.connect("a");
        }
        assertThat(host("a").table().exchange("abandoned")).isNotNull();

        shards.remove("c");
        shards.advanceMillis(3_000);

        for (String shard : List.of("a", "b")) {
            assertThat(host(shard).table().exchange("abandoned")).isNull();
            assertThat(host(shard).table().exchange("in use")).isNotNull();
            assertThat(host(shard).table().exchange("never bound")).isNotNull();
        }
    }

    private TestClient bindExclusiveQueue(String shard, String exchange) {
        TestClient client = client(shard);
        QueueSpec queue = new QueueSpec(shard + " " + exchange, false, true, false, Map.of());
        shards.<QueueStatus>ask(client, reply -> client.client.topology().declareBoundQueue(queue, exchange, "", reply))
                .result();
        return client;
    }

    @Test
    void shouldPauseAndResumeAShardThatWasDown() {
        declare("a", ORDERS).result();
        for (boolean paused : List.of(true, false)) {
            shards.crash("c");
            pause("b", paused);
            shards.connect("c");
            assertThat(TestShards.NAMES).allMatch(
                    name -> shards.broker(name).queue("orders").consumers().isPausedByOperator() == paused);
        }
    }

    @Test
    void shouldCreateThePartitionWhenALocalQueueReleasesItsName() {
        TestClient client = client("c");
        shards.<QueueStatus>ask(client, reply -> client.client.topology()
                .declareQueue(new QueueSpec("orders", false, true, false, Map.of()), reply)).result();
        declare("b", ORDERS).result();
        bind("b").result();
        assertThat(host("c").table().hasBindingsToQueue("orders")).isFalse();

        client.closes();
        shards.advanceMillis(200);
        assertThat(host("c").table().hasBinding("amq.direct", "orders", "key")).isTrue();
    }

    @Test
    void shouldGiveAnUnsharedSubscriptionOneConsumer() {
        TestClient first = client("b");
        TestClient second = client("c");
        shards.<QueueStatus>ask(first,
                reply -> first.client.topology().declareBoundQueue(ORDERS, "amq.topic", "news", reply)).result();

        subscribeExclusively(first).result();
        assertThat(subscribeExclusively(second).error()).isInstanceOf(BrokerError.ExclusiveUse.class);
        first.closes();
        subscribeExclusively(second).result();
    }

    private RecordingCallback<ConsumerHandle> subscribeExclusively(TestClient client) {
        ConsumerSpec spec = new ConsumerSpec("orders", "tag", false, true, false, 0, false, 0, Map.of());
        return shards.ask(client, reply -> client.client.consumers().subscribe(spec, new TestConsumer(client), reply));
    }
}
