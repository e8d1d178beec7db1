package io.sluicemq.metadata.store;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.metadata.LocalConfiguration;
import io.sluicemq.metadata.Metadata;
import io.sluicemq.metadata.ReloadableConfig;
import io.sluicemq.metadata.config.ServerConfigKeys;
import io.sluicemq.metadata.config.stored.StoredSettings;
import io.sluicemq.metadata.config.user.UserConfigKeys;
import io.sluicemq.metadata.users.UsersFile;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogEdit;
import io.sluicemq.shard.catalog.LocalShard;
import io.sluicemq.testkit.LogCapture;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the edits that a shard derives from its users file when it starts. */
class EditableShardFilesTest {

    @TempDir
    Path data;

    private FileDocuments files;
    private LocalShard state;
    private String usersFile = DocumentStore.USERS;

    @BeforeEach
    void join() throws Exception {
        files = new FileDocuments(data);
        commit(users("ann", "bob"));
        start().write(metadata());
    }

    private static String users(String... entries) {
        return UsersFile.text(UsersFile.parse(Stream.of(entries).map(each -> "{name: " + each + "}")
                .collect(Collectors.joining(", ",
                        "decoy-secret: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\nusers: [", "]"))));
    }

    private void commit(String users) {
        Catalog catalog = LocalShard.initial(new ShardList("a", "a", List.of())).catalog();
        state = new LocalShard("a", true, false, false, Map.of(),
                catalog.withSettings(StoredSettings.empty().text()).withUsers(users), List.of());
        files.put(LocalShard.FILE, state.text());
    }

    private LocalConfiguration configuration() throws Exception {
        ConfigLocation location = ConfigLocation.of("the test");
        ConfigValues settings =
                new ConfigValues(ServerConfigKeys.ROOT, location).set(ServerConfigKeys.DATA, data, location);
        if (!usersFile.equals(DocumentStore.USERS)) {
            settings = settings.set(UserConfigKeys.USERS_FILE, data.resolve(usersFile), location);
        }
        return new LocalConfiguration(
                new ReloadableConfig(null, location, List.of(), "test").load(settings, new ArrayList<>()));
    }

    private Metadata metadata() throws Exception {
        return Metadata.of(configuration().base(), StoredSettings.empty(), UsersFile.parse(state.catalog().users()));
    }

    private EditableShardFiles start() throws Exception {
        EditableShardFiles started = new EditableShardFiles(files, configuration());
        started.collectEditsAtStart(state);
        state = LocalShard.parse(files.read(LocalShard.FILE));
        return started;
    }

    private String merged(String usersOfCatalog) {
        return CatalogEdits.merge(state.catalog().withUsers(usersOfCatalog), state.edits()).users();
    }

    @Test
    void shouldApplyOnlyTheEditedAccountsToANewerCatalog() throws Exception {
        files.put(DocumentStore.USERS, users("ann, link: true", "eve"));
        start();

        assertThat(merged(users("ann", "bob, link: true", "joe"))).isEqualTo(users("ann, link: true", "joe", "eve"));
        assertThat(merged(users("bob"))).as("ann was deleted meanwhile").isEqualTo(users("eve"));
    }

    @Test
    void shouldNotMistakeAnOlderOrLostCopyForAnEdit() throws Exception {
        commit(users("ann", "bob", "eve")); // the shard crashes before it writes the copy
        start();
        Files.delete(data.resolve(DocumentStore.USERS));
        start().write(metadata());

        assertThat(state.edits()).isEmpty();
        assertThat(data.resolve(DocumentStore.USERS)).hasContent(users("ann", "bob", "eve"));
    }

    @Test
    void shouldRecognizeAnEditThatRestoresTheFormerText() throws Exception {
        commit(users("ann", "bob", "eve"));
        start().write(metadata());
        files.put(DocumentStore.USERS, users("ann", "bob"));
        start();

        assertThat(merged(state.catalog().users())).isEqualTo(users("ann", "bob"));
    }

    /** Returns the catalog after a change of its users over the admin API. */
    private Catalog change(Catalog catalog, String users) throws Exception {
        Metadata before = metadata().withUsers(UsersFile.parse(catalog.users()));
        return catalog.withUsers(users)
                .withChangesOf(CatalogEdits.changedBetween(before, before.withUsers(UsersFile.parse(users))));
    }

    @Test
    void shouldNotUndoLaterChangesWhenItPublishesItsEditsAgain() throws Exception {
        files.put(DocumentStore.USERS, users("ann, link: true", "eve"));
        start();
        Catalog published = CatalogEdits.merge(state.catalog(), state.edits());
        assertThat(published.users()).isEqualTo(users("ann, link: true", "eve"));

        Catalog reverted = change(published, users("ann", "bob"));

        assertThat(CatalogEdits.merge(reverted, state.edits())).isEqualTo(reverted);
    }

    @Test
    void shouldNotUndoALaterChangeWhoseVersionTheCatalogHasEvicted() throws Exception {
        files.put(DocumentStore.USERS, users("ann, link: true", "eve"));
        start();
        Catalog reverted = change(CatalogEdits.merge(state.catalog(), state.edits()), users("ann", "bob"))
                .withChangesOf(IntStream.range(0, 5000).mapToObj(i -> "other " + i).toList());
        assertThat(reverted.versions()).hasSizeLessThan(5000);

        assertThat(CatalogEdits.merge(reverted, state.edits())).isEqualTo(reverted);

        List<CatalogEdit> repeated = CatalogEdits.basedOn(reverted.versions(), state.edits());
        Catalog published = CatalogEdits.merge(reverted, repeated);
        assertThat(published.users()).isEqualTo(users("ann, link: true", "eve"));
        Catalog revertedAgain = change(published, users("ann", "bob"));
        assertThat(CatalogEdits.merge(revertedAgain, repeated)).isEqualTo(revertedAgain);
    }

    @Test
    void shouldDeleteAUserWhoWasChangedMeanwhile() throws Exception {
        files.put(DocumentStore.USERS, users("ann"));
        start();

        assertThat(CatalogEdits.merge(change(state.catalog(), users("ann", "bob, link: true")), state.edits()).users())
                .isEqualTo(users("ann"));
    }

    @Test
    void shouldNotAddADeletedUserAgainFromAFileThatSeveralShardsRead() throws Exception {
        usersFile = "shared.yaml";
        files.put(usersFile, users("ann", "bob"));
        start();
        files.put(usersFile, users("ann", "bob", "eve"));
        Catalog deleted = change(change(state.catalog(), users("ann", "bob", "eve")), users("ann", "bob"));
        state = new LocalShard("a", true, false, false, Map.of(), deleted, List.of());

        try (LogCapture log = new LogCapture()) {
            start();
            assertThat(log.messages(Level.WARN)).anyMatch(line -> line.contains("user 'eve'"));
        }
        assertThat(state.edits()).isEmpty();
    }

    @Test
    void shouldLogTheEditsThatItDiscards() throws Exception {
        files.put(DocumentStore.USERS, users("ann, link: true", "bob, link: true"));
        EditableShardFiles started = start();

        try (LogCapture log = new LogCapture()) {
            CatalogEdits.mergeAndLog(change(state.catalog(), users("bob")), state.edits());
            assertThat(log.messages(Level.WARN)).anyMatch(line -> line.contains("[user 'ann']"));

            files.put(DocumentStore.USERS, users("ann"));
            started.write(metadata());
            assertThat(log.messages(Level.WARN)).anyMatch(line -> line.contains(DocumentStore.USERS));
        }
    }

    @Test
    void shouldIgnoreTheFileOfARestoredBackup() throws Exception {
        files.put(DocumentStore.USERS, users("ann"));
        state = state.withConfirmed(false);
        start();

        assertThat(state.edits()).isEmpty();
    }
}
