package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardMembership;
import io.sluicemq.server.StartupException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which shards may connect, and how the list of shards changes. */
@Tag("full")
class ShardVerificationTest {

    @TempDir
    Path directory;

    private ShardedBrokers shards;

    @BeforeEach
    void create() {
        shards = new ShardedBrokers(directory, "a", "b", "c");
    }

    @AfterEach
    void close() throws Exception {
        shards.close();
    }

    private void start(String... names) throws IOException {
        for (String name : names) {
            shards.start(name);
        }
    }

    private void awaitRefusal(String at, String of, String reason) {
        eventually(() -> assertThat(shards.network(at).unavailable(of)).contains(reason));
    }

    private ShardMembership membership(String name) {
        return shards.broker(name).shardMembership().orElseThrow();
    }

    private List<String> namesAt(String name) {
        return shards.network(name).list().shards().stream().map(ShardList.Shard::name).toList();
    }

    /** Puts the data directory of a stopped shard aside. */
    private Path wipe(String name) throws IOException {
        return Files.move(shards.data(name), Files.createTempDirectory(directory, "old").resolve(name));
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.filter(each -> Files.isDirectory(each) || Files.isRegularFile(each)).toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }

    @Test
    void shouldRefuseAWrongFirstConfigurationUntilItIsCorrected() throws Exception {
        start("a");
        String correct = shards.config("b");
        shards.launch("b", correct.replace(ShardedBrokers.SECRET, "another secret of the shards"));
        awaitRefusal("a", "b", "different values of shards.secret");
        awaitRefusal("b", "a", "different values of shards.secret");

        shards.reload("b", correct.replace(", {name: c, urls: ['" + shards.url("c") + "']}", ""));
        awaitRefusal("a", "b", "differ from the owner's");
        awaitRefusal("b", "a", "differ from the owner's");

        shards.reload("b", correct.replace("members:", "owner: b, members:"));
        awaitRefusal("a", "b", "correct shards.owner");
        awaitRefusal("b", "a", "correct shards.owner");

        shards.reload("b", correct.replace("{name: a,", "{name: x,"));
        awaitRefusal("a", "b", "shard a is not in the list of shard b");

        shards.reload("b", correct);
        shards.awaitConnected();
    }

    @Test
    void shouldRefuseAUrlThatLeadsElsewhere() throws Exception {
        shards.launch("b", shards.config("b"));
        shards.launch("c", "");
        shards.launch("a", shards.config("a")
                .replace(shards.url("b"), "URL").replace(shards.url("c"), shards.url("b"))
                .replace("URL", shards.url("c")));
        awaitRefusal("a", "c", "shard a has a URL for shard c that leads to shard b");
        awaitRefusal("b", "a", "shard a has a URL for shard c that leads to shard b");
        awaitRefusal("a", "b", "is not a shard");
    }

    @Test
    void shouldRefuseASecondProcessWithTheNameOfAShard() throws Exception {
        start("a", "b");
        shards.launch("second", shards.config("a"));
        awaitRefusal("second", "b", "two processes have that name");
        assertThat(shards.network("a").unavailable("b")).isNull();
        assertThat(shards.network("b").unavailable("a")).isNull();
    }

    @Test
    void shouldAcceptAnotherDataDirectoryOnlyAfterTheShardIsForgotten() throws Exception {
        start("a", "b", "c");
        assertThatThrownBy(() -> membership("c").forget("b")).hasMessageContaining("shard b is running");
        shards.stop("b");
        Path copy = directory.resolve("copy");
        copy(shards.data("b"), copy);
        assertThatThrownBy(() -> shards.launch("copy", shards.config("a")))
                .isInstanceOf(StartupException.class)
                .hasMessageContaining("belongs to shard b");
        shards.start("b");
        shards.stop("b");
        wipe("b");
        Files.move(copy, shards.data("b"));

        shards.launch("b", shards.config("b"));
        awaitRefusal("a", "b", "sluicemq shard forget b");
        awaitRefusal("b", "c", "sluicemq shard forget b");
        shards.stop("b");
        wipe("b");
        shards.launch("b", shards.config("b"));
        awaitRefusal("b", "a", "sluicemq shard forget b");

        membership("c").forget("b");
        shards.awaitConnected();
    }

    @Test
    void shouldKeepTheDefinitionsWhenTheOwnerLosesItsDataDirectory() throws Exception {
        start("a", "b", "c");
        shards.yaml = "virtual-hosts: [/, sales]\n";
        shards.reload("a");
        shards.yaml = "";
        shards.stop("a");
        wipe("a");
        shards.launch("a", shards.config("a"));
        awaitRefusal("b", "a", "sluicemq shard forget a");

        shards.stop("a");
        membership("b").forget("a");
        assertThat(shards.network("c").list().owner()).isEqualTo("b");
        shards.launch("a", shards.config("a").replace("members:", "owner: b, members:"));
        shards.awaitConnected();
        assertThat(shards.channel("a", "guest", "guest", "sales").isOpen()).isTrue();
    }

    @Test
    void shouldRefuseAnOwnerThatIsRestoredFromASnapshotOfItsDisk() throws Exception {
        start("a", "b");
        Path state = shards.data("a").resolve("shards.json");
        byte[] snapshot = Files.readAllBytes(state);
        membership("a").setDraining("b", true);
        shards.stop("a");
        Files.write(state, snapshot);
        shards.launch("a", shards.config("a"));
        membership("a").setDraining("c", true);
        membership("a").setDraining("c", false);
        awaitRefusal("a", "b", "sluicemq shard forget a");
        assertThat(shards.network("b").list().isDraining("b")).isTrue();
    }

    @Test
    void shouldAddAShardHandOverAndRemoveTheFormerOwner() throws Exception {
        start("a", "b", "c");
        shards.stop("c");
        shards.members.add("d");
        assertThat(shards.reload("b").applied()).singleElement().asString().contains("reload the owner, shard a");
        assertThat(shards.reload("a").applied()).containsExactly("shards.members");
        assertThat(namesAt("b")).containsExactly("a", "b", "c", "d");
        shards.start("d");
        shards.members.remove("d");
        shards.start("c"); // with a file that is out of date
        shards.members.add("d");

        assertThatThrownBy(() -> membership("b").setDraining("a", true)).hasMessageContaining("owns the definitions");
        membership("c").setOwner("b");
        membership("c").setDraining("a", true);
        assertThat(shards.network("d").list().isDraining("a")).isTrue();

        shards.members.remove("a");
        assertThatThrownBy(() -> shards.reload("b")).hasMessageContaining("sluicemq shard drain a");
        membership("a").markDrained("a");
        shards.reload("b");
        assertThat(namesAt("d")).containsExactly("b", "c", "d");
        awaitRefusal("a", "d", "shard a is not in the list of shard d");

        shards.stop("d");
        shards.members.remove("d");
        assertThatThrownBy(() -> shards.reload("b")).hasMessageContaining("sluicemq shard forget d");
        membership("b").forget("d");
        shards.reload("b");
        assertThat(namesAt("c")).containsExactly("b", "c");
    }
}
