package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.shard.ShardList;
import io.sluicemq.harness.ShardedBrokers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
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

    private List<String> namesAt(String name) {
        return shards.network(name).list().shards().stream().map(ShardList.Shard::name).toList();
    }

    @Test
    void shouldRefuseAWrongFirstConfigurationUntilItIsCorrected() throws Exception {
        start("a");
        String correct = shards.config("b");
        shards.launch("b", correct.replace(ShardedBrokers.SECRET, "another secret of the shards"));
        awaitRefusal("a", "b", "different values of shards.secret");
        awaitRefusal("b", "a", "different values of shards.secret");

        shards.reload("b", correct.replace(", {name: c, urls: ['" + shards.url("c") + "']}", ""));
        awaitRefusal("a", "b", "differ from those of shard");
        awaitRefusal("b", "a", "differ from those of shard");

        shards.reload("b", correct.replace("members:", "catalog: b, members:"));
        awaitRefusal("a", "b", "correct shards.catalog");
        awaitRefusal("b", "a", "correct shards.catalog");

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
    void shouldAddAShardTransferTheCatalogAndRemoveAnEmptyShard() throws Exception {
        shards.placements = "{virtual-host: /, shard: c}";
        start("a", "b", "c");
        shards.placements = "";
        shards.stop("c");
        shards.members.add("d");
        assertThat(shards.reload("b").applied()).singleElement().asString().contains("reload the catalog shard, a");
        assertThat(shards.reload("a").applied()).containsExactly("shards.members");
        assertThat(namesAt("b")).containsExactly("a", "b", "c", "d");
        shards.start("d");
        shards.members.remove("d");
        shards.start("c"); // with a file that is out of date
        shards.members.add("d");

        shards.admin("c").transferCatalog("b");
        shards.members.remove("a");
        shards.reload("b");
        assertThat(namesAt("d")).containsExactly("b", "c", "d");
        awaitRefusal("a", "d", "shard a is not in the list of shard d");

        shards.members.remove("c");
        assertThatThrownBy(() -> shards.reload("b")).hasMessageContainingAll("[/]", "sluicemq shard drain c");
        assertThat(namesAt("c")).containsExactly("b", "c", "d");
    }
}
