package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.cli.admin.ShardCommand;
import io.sluicemq.cli.admin.WhyBlockedCommand;
import io.sluicemq.datadir.DataDirectoryBackup;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.shard.catalog.LocalShard;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Empty, restored and foreign data directories. Each virtual host has the name of its shard. */
@Tag("full")
class ShardRecoveryTest {

    private static final List<String> ALL = List.of("a", "b", "c");

    @TempDir
    Path directory;

    private ShardedBrokers shards;

    @BeforeEach
    void create() {
        shards = new ShardedBrokers(directory, "a", "b", "c");
        shards.yaml = "http: {enabled: true, port: 0}\nvirtual-hosts: [a, b, c]\n";
    }

    @AfterEach
    void close() throws Exception {
        shards.close();
    }

    private void startAndFill() throws Exception {
        shards.startAll();
        for (String name : ALL) {
            fill(name, name);
        }
    }

    private void fill(String shard, String virtualHost) throws Exception {
        Channel channel = shards.channel(shard, "guest", "guest", virtualHost);
        channel.queueDeclare("q", true, false, false, null);
        for (int i = 0; i < 50; i++) {
            channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[1]);
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
    }

    private int count(String shard, String virtualHost) throws Exception {
        return shards.channel(shard, "guest", "guest", virtualHost).queueDeclare("q", true, false, false, null)
                .getMessageCount();
    }

    private ShardOperator at(String shard) {
        return new ShardOperator(shards, shard, "guest");
    }

    private void awaitReadiness(String shard, int status, String reason) {
        eventually(() -> {
            HttpResponse<String> response = at(shard).send("GET", "/health/ready", "");
            assertThat(response.statusCode()).isEqualTo(status);
            assertThat(response.body()).contains(reason);
        });
    }

    /** Stops a shard and puts its data directory aside. */
    private Path wipe(String name) throws IOException {
        shards.stop(name);
        return Files.move(shards.data(name), Files.createTempDirectory(directory, "old").resolve(name));
    }

    private void restore(String name, Path from) throws IOException {
        wipe(name);
        Files.move(from, shards.data(name));
    }

    private Path backUp(String name) {
        Path target = directory.resolve("backup-" + name);
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output);
        assertThat(DataDirectoryBackup.run(shards.data(name), target, null, false, writer, writer)).as("%s", output)
                .isZero();
        return target;
    }

    @Test
    void shouldRefuseTheVirtualHostsOfACatalogShardOnAnEmptyVolume() throws Exception {
        startAndFill();
        wipe("a");
        shards.stop("b");
        shards.stop("c");

        shards.launch("a", shards.config("a"));
        awaitReadiness("a", 503, "catalog-unconfirmed");
        assertThat(shards.admin("a").view().refusal("a")).contains("until it has reached all other shards");

        shards.start("b");
        shards.start("c");
        awaitReadiness("a", 503, "virtual-hosts-missing");
        assertThatThrownBy(() -> count("b", "a")).hasStackTraceContaining("missing from the data directory of shard a");
        assertThat(at("c").send("PUT", "/api/queues/a/q", "{}").body()).contains("missing from the data directory");
        eventually(() -> assertThat(at("c").run(new WhyBlockedCommand()).out())
                .contains("sluicemq shard accept a", "sluicemq shard recover"));
        assertThat(at("c").send("PUT", "/api/vhosts/new", "{}").body()).contains("sluicemq shard recover");
        assertThat(count("a", "b")).isEqualTo(50);

        assertThat(at("b").run(new ShardCommand(), "recover", "--yes").err()).contains("run this command on shard a");
        assertThat(at("a").run(new ShardCommand(), "recover", "--yes").exitCode()).isZero();
        awaitReadiness("a", 503, "virtual-hosts-missing");
        assertThat(at("b").run(new ShardCommand(), "accept", "a", "--yes").exitCode()).isZero();
        awaitReadiness("a", 200, "");
        assertThat(count("b", "a")).isZero();
    }

    @Test
    void shouldServeAgainWhenTheRightVolumeReplacesAnEmptyOne() throws Exception {
        startAndFill();
        Path original = wipe("b");
        shards.start("b");
        awaitReadiness("b", 503, "virtual-hosts-missing");
        shards.restart("b");
        awaitReadiness("b", 503, "virtual-hosts-missing");

        restore("b", original);
        shards.start("b");

        assertThat(count("c", "b")).isEqualTo(50);
    }

    @Test
    void shouldRestoreBackupsThatWereTakenInTurnWhileAConsumerPrefetched() throws Exception {
        startAndFill();
        Path ofA = backUp("a");
        CountDownLatch prefetched = new CountDownLatch(50);
        shards.channel("a", "guest", "guest", "b").basicConsume("q", false, (_, _) -> prefetched.countDown(), _ -> {});
        assertThat(prefetched.await(TestDeadline.SECONDS, TimeUnit.SECONDS)).isTrue();
        restore("b", backUp("b"));
        restore("c", backUp("c"));
        restore("a", ofA);

        shards.launch("b", shards.config("b"));
        awaitReadiness("b", 503, "catalog-unconfirmed");
        shards.start("a");
        shards.start("c");

        for (String name : ALL) {
            assertThat(count("c", name)).isEqualTo(50);
        }
        assertThat(at("b").send("PUT", "/api/vhosts/new", "{}").statusCode()).isEqualTo(201);
    }

    @Test
    void shouldServeButRefuseChangesAfterRestoringAnOlderCatalog() throws Exception {
        startAndFill();
        Path older = backUp("a");
        assertThat(at("a").send("PUT", "/api/vhosts/new", "{\"shard\":\"b\"}").statusCode()).isEqualTo(201);
        fill("a", "new");
        restore("a", older);
        shards.start("a");

        assertThat(count("a", "a")).isEqualTo(50);
        assertThat(count("a", "new")).isEqualTo(50);
        assertThat(at("a").send("DELETE", "/api/vhosts/new", "").body()).contains("sluicemq shard recover");
        shards.admin("a").recoverCatalog(false);
        assertThat(at("a").send("DELETE", "/api/vhosts/new", "").statusCode()).isEqualTo(204);
    }

    @Test
    void shouldRecoverAVirtualHostThatNoCopyOfTheCatalogHas() throws Exception {
        shards.startAll();
        Map<Path, byte[]> older = new HashMap<>();
        for (String name : ALL) {
            Path file = shards.data(name).resolve(LocalShard.FILE);
            older.put(file, Files.readAllBytes(file));
        }
        assertThat(at("a").send("PUT", "/api/vhosts/new", "{\"shard\":\"b\"}").statusCode()).isEqualTo(201);
        fill("a", "new");
        ALL.forEach(shards::stop);
        for (Map.Entry<Path, byte[]> each : older.entrySet()) {
            Files.write(each.getKey(), each.getValue());
        }
        shards.startAll();
        assertThat(shards.admin("b").problems()).singleElement().asString().contains("unused copy of vhost 'new'");

        shards.admin("a").recoverCatalog(false);

        assertThat(count("c", "new")).isEqualTo(50);
    }

    @Test
    void shouldServeWithoutTheCatalogUnlessTheDirectoryIsABackup() throws Exception {
        startAndFill();
        shards.stop("a");
        shards.restart("b");
        assertThat(count("c", "b")).isEqualTo(50);

        restore("b", backUp("b"));
        assertThatThrownBy(() -> shards.admin("c").recoverCatalog(false)).hasMessageContaining("[b] are not connected");
        shards.start("b");
        awaitReadiness("b", 503, "catalog-unconfirmed");

        shards.admin("c").recoverCatalog(false);
        assertThat(count("c", "b")).isEqualTo(50);
        shards.start("a");
        assertThat(shards.network("a").list().catalog()).isEqualTo("c");
        assertThat(count("b", "a")).isEqualTo(50);
    }

    /** Shard c is dialed by both others, and shard a by neither. */
    @ParameterizedTest
    @ValueSource(strings = {"a", "c"})
    void shouldStopRemovedShardsThatAreEachOthersWitnesses(String survivor) throws Exception {
        shards.yaml = shards.yaml.replace("[a, b, c]", "[/]");
        shards.placements = "{virtual-host: /, shard: " + survivor + "}";
        shards.startAll();
        assertThat(at("b").send("PUT", "/api/vhosts/b", "{\"shard\":\"b\"}").statusCode()).isEqualTo(201);
        List<String> lost = ALL.stream().filter(name -> !name.equals(survivor)).toList();
        Map<String, String> configs = new HashMap<>();
        lost.forEach(name -> configs.put(name, shards.config(name)));
        lost.forEach(shards::stop);
        shards.admin(survivor).recoverCatalog(true);
        assertThat(at(survivor).send("DELETE", "/api/vhosts/b", "").body()).contains("is committed");
        shards.members.removeAll(lost);
        shards.reload(survivor);
        shards.stop(survivor);
        for (String name : lost) {
            shards.launch(name, configs.get(name));
        }
        awaitReadiness("b", 200, "");
        Channel outdated = shards.channel("b", "guest", "guest", "b");

        shards.launch(survivor, shards.config(survivor));

        for (String name : lost) {
            // The readiness has the same reason after a start, so it alone does not show the removal.
            eventually(() -> assertThat(shards.admin(name).problems()).singleElement().asString()
                    .contains("have removed it"));
            awaitReadiness(name, 503, "catalog-unconfirmed");
        }
        eventually(() -> assertThat(outdated.isOpen()).isFalse());
        assertThat(count(survivor, "/")).isZero();
    }

    @Test
    void shouldLetOnlyTheCatalogShardStartWithTheDataOfASingleBroker() throws Exception {
        for (String name : List.of("a", "b")) {
            shards.launch(name, shards.yaml);
            fill(name, "c");
            shards.stop(name);
        }
        shards.launch("b", shards.config("b"));
        shards.launch("a", shards.config("a"));
        eventually(() -> assertThat(shards.network("a").unavailable("b")).contains("already has the virtual hosts"));

        Files.move(wipe("b"), shards.data("single"));
        shards.start("b");
        shards.start("c");

        assertThat(shards.admin("b").view().placements().values()).extracting(Placement::shard).containsOnly("a");
        assertThat(count("b", "c")).isEqualTo(50);
        shards.launch("single", shards.yaml);
        assertThat(count("single", "c")).isEqualTo(50);
    }

    @Test
    void shouldRefuseADirectoryThatTheConfigurationWouldMisread() throws Exception {
        shards.startAll();
        shards.stop("b");

        assertThatThrownBy(() -> shards.launch("b", shards.config("c"))).hasMessageContaining("belongs to shard b");
        assertThatThrownBy(() -> shards.launch("b", shards.yaml)).hasMessageContaining("has no shards section");
    }

    @Test
    void shouldNotServeASnapshotThatPrecedesAMove() throws Exception {
        startAndFill();
        Path snapshot = wipe("b"); // keeps its inodes and times
        try (Stream<Path> files = Files.walk(snapshot)) {
            for (Path file : files.toList()) {
                Files.copy(file, shards.data("b").resolve(snapshot.relativize(file)),
                        StandardCopyOption.COPY_ATTRIBUTES);
            }
        }
        shards.start("b");
        assertThat(at("a").run(new ShardCommand(), "move", "b", "c").exitCode()).isZero();
        restore("b", snapshot);
        shards.stop("a");
        shards.stop("c");

        shards.start("b");

        assertThat(shards.admin("b").view().refusal("b")).contains("has restarted");
        shards.start("a");
        shards.start("c");
        assertThat(shards.admin("b").view().refusal("b")).contains("is on shard c");
        assertThat(count("b", "b")).isEqualTo(50);
    }

    @Test
    void shouldReportAMovedVirtualHostAsMissingIfItsCheckpointsAreLost() throws Exception {
        startAndFill();
        assertThat(at("a").run(new ShardCommand(), "move", "b", "c").exitCode()).isZero();
        eventually(() -> assertThat(shards.catalog("c").statuses().get("b").copies()).isEmpty());
        shards.stop("c");
        try (var checkpoints = Files.newDirectoryStream(shards.data("c").resolve("log"), "checkpoint-*")) {
            for (Path file : checkpoints) {
                Files.delete(file);
            }
        }

        shards.start("c");

        assertThat(shards.catalog("c").state().missing()).containsExactly("b");
        assertThat(count("a", "c")).isEqualTo(50);
        shards.admin("a").accept("c");
        fill("a", "b");
        shards.restart("c");
        assertThat(count("a", "b")).isEqualTo(50);
    }
}
