package io.sluicemq.shard.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Three replicas on one thread. The catalog is on a, and the virtual host starts on b. */
@Tag("full")
class CatalogReplicaTest {

    private static final List<String> ALL = List.of("a", "b", "c");
    private static final String HOST = "shop";

    private record Backup(String state, Map<String, VirtualHostCopy> copies) {}

    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
    private final List<Runnable> delayed = new ArrayList<>();
    private final Map<String, Node> nodes = new TreeMap<>();
    private int starts;
    private boolean toleratesTwoHolders;

    @BeforeEach
    void start() {
        ALL.forEach(name -> start(name, new Backup("", Map.of())));
        assertThat(holders()).containsExactly("b");
    }

    private void start(String name, Backup backup) {
        stop(name);
        Node node = new Node(name, backup);
        nodes.values().forEach(other -> {
            other.listener.onConnected(name);
            node.listener.onConnected(other.name);
        });
        nodes.put(name, node);
        node.replica.start();
        settle();
    }

    private void stop(String name) {
        nodes.remove(name);
        nodes.values().forEach(other -> other.listener.onDisconnected(name));
        settle();
    }

    private void settle() {
        for (int steps = 0; !tasks.isEmpty(); steps++) {
            tasks.remove().run();
            assertThat(holders()).hasSizeLessThan(toleratesTwoHolders ? 3 : 2);
            assertThat(steps).isLessThan(10_000);
        }
    }

    private <T> T await(CompletableFuture<T> operation) {
        settle();
        assertThat(operation).isDone();
        return operation.join();
    }

    private List<String> holders() {
        return nodes.keySet().stream().filter(name -> at(name).state().refusal(HOST) == null).toList();
    }

    private CatalogReplica at(String name) {
        return nodes.get(name).replica;
    }

    private CatalogOperations operations(String name) {
        return new CatalogOperations(at(name));
    }

    private Backup backUp(String name) {
        return new Backup(at(name).state().withConfirmed(false).text(), nodes.get(name).copies());
    }

    /** Leaves the state that a move from b to c leaves. */
    private void moveToC() {
        nodes.get("b").copies.clear();
        at("b").onCopiesChanged();
        await(at("a").update(
                catalog -> catalog.withPlacement(HOST, Placement.create(catalog.nextEpoch(), "c"))));
        assertThat(holders()).containsExactly("c");
    }

    @Test
    void shouldCommitEachConcurrentChangeOnceAcrossATransfer() {
        List<CompletableFuture<Catalog>> changes = ALL.stream()
                .map(name -> at(name).update(catalog -> catalog.withUsers(catalog.users() + name))).toList();
        changes.forEach(this::await);
        await(operations("b").transfer("c"));
        stop("a");

        assertThat(await(at("b").update(catalog -> catalog.withUsers(catalog.users() + "!"))).users())
                .isEqualTo("abc!");
    }

    @Test
    void shouldNameTheShardsThatLackACommittedChange() {
        stop("c");
        nodes.get("b").diskFull = true;
        await(at("a").update(catalog -> catalog.withUsers("ann")));
        assertThatThrownBy(() -> await(at("a").awaitApplied(ALL)))
                .hasMessageContainingAll("is committed", "shard b (disk full)", "shard c (stopped)");
        assertThat(holders()).containsExactly("b");

        nodes.get("b").diskFull = false;
        tasks.addAll(delayed);
        settle();

        await(at("a").awaitApplied(List.of("a", "b")));
    }

    @Test
    void shouldNotPublishARevisionThatItCannotStore() {
        nodes.get("a").diskFull = true;

        assertThatThrownBy(() -> await(at("b").update(catalog -> catalog.withUsers("ann"))))
                .hasMessageContaining("disk full");

        assertThat(ALL).allMatch(name -> at(name).state().catalog().users().isEmpty());
    }

    @Test
    void shouldKeepButNeverServeARestoredCopyOfAVirtualHostThatHasMoved() {
        Backup before = backUp("b");
        moveToC();

        start("b", before);
        await(operations("a").recover(false));
        assertThat(at("b").state().stale()).containsExactly(HOST);

        await(operations("a").accept("b"));
        assertThat(nodes.get("b").copies).isEmpty();
        assertThat(holders()).containsExactly("c");
    }

    @Test
    void shouldRecoverTheOnlyCopyOfBackupsThatPrecedeAMove() {
        Backup ofB = backUp("b");
        Backup ofC = backUp("c");
        moveToC();
        start("b", ofB);
        start("c", ofC);

        await(operations("a").accept("b"));
        assertThatThrownBy(() -> await(operations("a").accept("c"))).hasMessageContaining("shard b has a copy");
        assertThat(holders()).isEmpty();

        await(operations("a").recover(false));
        assertThat(holders()).containsExactly("b");
    }

    @Test
    void shouldNotServeAFormerDirectoryAfterItsLossWasAccepted() {
        Backup former = backUp("b");
        start("b", new Backup("", Map.of()));
        assertThat(holders()).isEmpty();
        await(operations("c").accept("b"));
        assertThat(holders()).containsExactly("b");

        start("b", former);

        assertThat(at("b").state().missing()).containsExactly(HOST);
    }

    @Test
    void shouldNotCreateAVirtualHostAgainUntilItsFormerHolderHasDeletedIt() {
        String onC = "c";
        Runnable create = () -> await(at("c").update(catalog -> catalog.place(HOST, onC, _ -> true)));
        Backup ofB = snapshot("b");
        nodes.get("b").diskFull = true;
        await(at("a").update(catalog -> catalog.delete(HOST)));
        assertThat(holders()).containsExactly("b");
        assertThatThrownBy(create::run).hasMessageContaining("again until shard b");

        stop("b");
        assertThatThrownBy(create::run).hasMessageContaining("again until shard b");
        await(at("c").update(catalog -> catalog.place("new", onC, _ -> true)));

        start("b", ofB);
        create.run();
        assertThat(holders()).containsExactly("c");
    }

    private Backup snapshot(String name) {
        return new Backup(at(name).state().text(), nodes.get(name).copies());
    }

    @ParameterizedTest
    @ValueSource(strings = {"a b", "b a", "b c", "c b"})
    void shouldServeWhenTwoShardsReturnAfterAPowerFailure(String order) {
        Map<String, Backup> disks = ALL.stream().collect(Collectors.toMap(name -> name, this::snapshot));
        ALL.forEach(this::stop);
        String[] names = order.split(" ");

        start(names[0], disks.get(names[0]));
        assertThat(at(names[0]).state().confirmed()).isFalse();
        start(names[1], disks.get(names[1]));

        assertThat(holders()).containsExactly("b");
    }

    @Test
    void shouldNotServeASnapshotThatPrecedesAMoveWhileTheHolderIsUnreachable() {
        Backup ofB = snapshot("b");
        Backup olderOfA = backUp("a");
        moveToC();
        Backup ofA = snapshot("a");
        ALL.forEach(this::stop);

        start("b", ofB);
        for (Backup noWitness : List.of(new Backup("", Map.of()), olderOfA)) {
            start("a", noWitness);
            assertThat(at("b").state().confirmed()).isFalse();
        }
        start("a", ofA);

        assertThat(at("b").state().refusal(HOST)).contains("is on shard c");
    }

    @Test
    void shouldNotBeReadyWhileItCanReachNoVirtualHost() {
        stop("a");
        assertThat(at("c").notReadyReasons(at("c").state())).isEmpty();
        Backup ofB = snapshot("b");
        stop("b");
        assertThat(at("c").notReadyReasons(at("c").state())).containsExactly(NotReadyReason.SHARDS_UNREACHABLE);

        start("b", ofB);
        stop("c");
        assertThat(at("b").notReadyReasons(at("b").state())).isEmpty();
    }

    @Test
    void shouldPublishAnEditWhenTheCatalogReturns() {
        List<CatalogEdit> edit =
                List.of(new CatalogEdit(HOST, at("b").placements().get(HOST).epoch(), "", "", "", "limit", 0));
        Backup ofA = snapshot("a");
        stop("a");

        assertThat(await(at("c").edit(_ -> true, edit))).as("c is not the holder").isFalse();
        assertThat(await(at("b").edit(_ -> true, edit))).isTrue();
        start("b", snapshot("b"));
        start("a", ofA);

        assertThat(at("c").state().catalog().settings()).isEqualTo("limit");
        assertThat(at("b").state().edits()).isEmpty();
    }

    @Test
    void shouldStoreOneShardForEachVirtualHost() {
        assertThat(new String(CatalogJson.encode(Placement.heldBy("b", 7)), UTF_8)).isEqualTo("""
                {"epoch":7,"shard":"b","pending":false,"move":null,"drain":"NONE","move-failure":""}""");
    }

    @Test
    void shouldRefuseAStoredStateThatLacksAField() {
        String stored = at("a").state().text();
        assertThat(LocalShard.parse(stored.getBytes(UTF_8)).text()).isEqualTo(stored);

        for (String text : List.of(stored.replace(",\"edits\":[]", ""), stored.replace(",\"versions\":{}", ""),
                "null")) {
            assertThatThrownBy(() -> LocalShard.parse(text.getBytes(UTF_8)))
                    .isInstanceOf(IllegalArgumentException.class).hasMessageContaining("corrupt content");
        }
    }

    @Test
    void shouldRestartWithOneServingShard() {
        stop("c");
        start("a", snapshot("a"));
        await(at("a").update(catalog -> catalog.withUsers("ann")));
        start("b", snapshot("b"));

        assertThat(holders()).containsExactly("b");
        assertThat(at("b").unavailable()).isNull();
    }

    @Test
    void shouldDetectARestoredCatalogThatHasMadeChangesBeforeItReconnects() {
        Backup ofA = snapshot("a");
        nodes.get("c").diskFull = true;
        await(at("a").update(catalog -> catalog.withUsers("lost")));
        Backup ofB = snapshot("b");
        stop("b");
        start("a", ofA);
        await(at("a").update(catalog -> catalog.withUsers("ann")));
        await(at("a").update(catalog -> catalog.withUsers("bob")));

        start("b", ofB);

        assertThatThrownBy(() -> await(at("a").update(catalog -> catalog.withUsers("eve"))))
                .hasMessageContaining("sluicemq shard recover");
        await(operations("a").recover(false));
        assertThat(at("b").unavailable()).isNull();
    }

    /** Restores a and b from snapshots that precede a move to c, and returns the directory of c. */
    private Backup restoreBothWitnesses() {
        Backup ofA = snapshot("a");
        Backup ofB = snapshot("b");
        moveToC();
        Backup ofC = snapshot("c");
        ALL.forEach(this::stop);
        start("a", ofA);
        start("b", ofB);
        assertThat(holders()).as("no shard can detect this").containsExactly("b");
        return ofC;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 10})
    void shouldStopServingARestoredCopyWhenTheNewerOneConnects(int changesSinceTheRestore) {
        Backup ofC = restoreBothWitnesses();
        for (int i = 0; i < changesSinceTheRestore; i++) {
            await(at("a").update(catalog -> catalog.withUsers(catalog.users() + "x")));
        }
        toleratesTwoHolders = true; // until the statuses have arrived

        start("c", ofC);

        toleratesTwoHolders = false;
        assertThat(holders()).doesNotContain("b");
        ofC = snapshot("c");
        stop("c");
        start("b", snapshot("b"));
        assertThat(holders()).isEmpty();
        start("c", ofC);
        await(operations("a").recover(false));
        assertThat(holders()).containsExactly("c");
        assertThat(at("b").state().stale()).containsExactly(HOST);
    }

    @Test
    void shouldStopServingARestoredCopyEvenIfItCannotStoreTheNewerCatalog() {
        Backup ofC = restoreBothWitnesses();
        nodes.get("b").diskFull = true;
        toleratesTwoHolders = true;

        start("c", ofC);

        assertThat(holders()).containsExactly("c");
        assertThat(at("b").state().refusal(HOST)).contains("another shard has a newer copy");
    }

    @Test
    void shouldKeepServingWhenANewerCopyReturnsAfterAForcedRecovery() {
        Backup ofC = restoreBothWitnesses();
        await(operations("a").recover(true));
        toleratesTwoHolders = true;

        start("c", ofC);
        await(at("c").update(catalog -> catalog.withUsers("ann")));

        assertThat(holders()).containsExactly("b");
        assertThat(at("c").state().stale()).containsExactly(HOST);
    }

    @Test
    void shouldStopServingOnlyForALaterRevisionThatHasRemovedIt() {
        Catalog catalog = at("b").state().catalog();
        CatalogRevision own = catalog.revision();
        CatalogRevision later = own.next(0, "a", "later");
        CatalogRevision diverged = new CatalogRevision(own.generation(), own.number() + 5, "a", "restored", Map.of());
        List<String> others = List.of("a", "c");
        for (Membership harmless : List.of(new Membership(catalog.id(), later, ALL),
                new Membership(catalog.id(), own, others), new Membership(catalog.id(), diverged, others),
                new Membership("other shards", later, others))) {
            at("b").onMembership(harmless);
            settle();
            assertThat(holders()).as("%s", harmless).containsExactly("b");
        }

        at("b").onMembership(new Membership(catalog.id(), later, others));
        settle();
        start("b", snapshot("b"));

        assertThat(at("b").state().refusal(HOST)).contains("removed it from shards.members");
        await(at("a").update(next -> next.withUsers("ann")));
        await(at("a").update(next -> next.withUsers("bob")));
        assertThat(holders()).as("a later revision lists it again").containsExactly("b");
    }

    @Test
    void shouldNotCancelAMoveWhoseCommitASnapshotMayLack() {
        Placement before = at("a").placements().get(HOST);
        await(at("a").update(catalog -> catalog.withPlacement(
                HOST, before.withMove(new Placement.Move("c", catalog.nextEpoch(), false)))));
        Backup ofC = snapshot("c");
        stop("c");
        start("a", snapshot("a"));

        assertThatThrownBy(() -> await(at("b").update(catalog -> catalog.withPlacement(HOST, before))))
                .hasMessageContaining("waits for its target [c]");
        start("c", ofC);
        await(at("b").update(catalog -> catalog.withPlacement(HOST, before)));
    }

    private final class Node implements ShardNetwork, CatalogReplica.Host {

        final String name;
        final Map<String, VirtualHostCopy> copies;
        final Map<String, Service> services = new HashMap<>();
        final CatalogReplica replica;
        Listener listener;
        boolean diskFull;

        Node(String name, Backup backup) {
            this.name = name;
            copies = new HashMap<>(backup.copies);
            replica = new CatalogReplica(
                    backup.state.isEmpty()
                            ? LocalShard.initial(list())
                            : LocalShard.parse(backup.state.getBytes(UTF_8)).afterRestart(),
                    this, this, tasks::add, delayed::add, "start " + ++starts);
        }

        @Override
        public ShardList list() {
            return new ShardList(name, "a",
                    ALL.stream().map(each -> new ShardList.Shard(each, List.of(), false)).toList());
        }

        @Override
        public String unavailable(String shard) {
            return nodes.containsKey(shard) ? null : "stopped";
        }

        @Override
        public CompletableFuture<byte[]> request(String shard, String service, byte[] body) {
            return nodes.get(shard).services.get(service).handle(name, body);
        }

        @Override
        public void serve(String service, Service handler) {
            services.put(service, handler);
        }

        @Override
        public void addListener(Listener added) {
            listener = added;
        }

        @Override
        public void store(LocalShard state) {
            if (diskFull) {
                throw new IllegalStateException("disk full");
            }
        }

        @Override
        public Map<String, VirtualHostCopy> copies() {
            return Map.copyOf(copies);
        }

        @Override
        public CompletableFuture<?> apply(LocalShard state) {
            state.deleted().forEach(copies::remove);
            state.pending().forEach(
                    (host, epoch) -> copies.put(host, new VirtualHostCopy(VirtualHostCopy.State.ACTIVE, epoch, 0)));
            return CompletableFuture.completedFuture(state);
        }

        @Override
        public Catalog merge(Catalog catalog, List<CatalogEdit> edits) {
            return edits.isEmpty() ? catalog : catalog.withSettings(edits.getLast().after());
        }

        @Override
        public Catalog initialize(Catalog empty) {
            return empty.place(HOST, "b", _ -> true);
        }
    }
}
