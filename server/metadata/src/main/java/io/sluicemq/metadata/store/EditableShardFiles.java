package io.sluicemq.metadata.store;

import io.sluicemq.base.FileErrorFormatter;
import io.sluicemq.base.LogEvent;
import io.sluicemq.metadata.LocalConfiguration;
import io.sluicemq.metadata.Metadata;
import io.sluicemq.metadata.config.ServerConfig;
import io.sluicemq.metadata.config.user.UserConfig;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogEdit;
import io.sluicemq.shard.catalog.CatalogJson;
import io.sluicemq.shard.catalog.LocalShard;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of a shard that is a single broker. It records in {@value #FILE} what its files had when it last wrote or
 * read them. It can therefore tell an operator's edit from a file that is only older than the catalog.
 */
public final class EditableShardFiles implements ShardFiles {
    public static final String FILE = "users.seen.json";

    private static final Logger LOG = LoggerFactory.getLogger(EditableShardFiles.class);

    /**
     * @param users the text of the users file; empty if there was none
     * @param writing the text that is replacing it, which a crash may have left in the file; otherwise empty
     * @param configured the users of the shared configuration that this shard's own file has had
     * @param versions those of the catalog when the users file was last read, if it is outside the data directory
     */
    private record Seen(String users, String writing, List<String> configured, Map<String, Long> versions) {}

    private final FileDocuments files;
    private final LocalConfiguration local;

    /** Null if the directory has no record, like a backup. Guarded by this object. */
    private @Nullable Seen seen;

    /** @throws IllegalArgumentException if the record is corrupt */
    public EditableShardFiles(FileDocuments files, LocalConfiguration local) throws IOException {
        this.files = files;
        this.local = local;
        this.seen = files.read(FILE) instanceof byte[] content ? CatalogJson.decode(content, Seen.class) : null;
    }

    /** Adds the edits that were made while the shard was stopped to its stored state. */
    public synchronized void collectEditsAtStart(LocalShard stored) {
        if (!stored.confirmed()) {
            seen = null; // the files of a backup or of a promoted standby have been replaced, not edited
            files.copy(FILE, "");
            return;
        }
        List<CatalogEdit> deletions = seen == null
                ? List.of()
                : seen.configured.stream().filter(name -> !namesOf(local.latest().config()).contains(name))
                        .map(CatalogEdits::deletionOfConfiguredUser).toList();
        collect(stored, deletions, edits -> files.put(LocalShard.FILE, stored.withEdits(edits).text()));
    }

    @Override
    public synchronized void collectEdits(LocalShard state, Consumer<List<CatalogEdit>> store) {
        collect(state, List.of(), store);
    }

    private void collect(LocalShard state, List<CatalogEdit> deletions, Consumer<List<CatalogEdit>> store) {
        String text = readUsersFile();
        List<CatalogEdit> edits = new ArrayList<>(deletions);
        // A missing file is a lost copy, not the deletion of all users.
        if (seen != null && !text.isEmpty() && !text.equals(seen.users) && !text.equals(seen.writing)) {
            edits.addAll(CatalogEdits.ofAccounts(CatalogEdits.parseUsers(seen.users), CatalogEdits.parseUsers(text)));
        }
        Catalog current = CatalogEdits.merge(state.catalog(), state.edits());
        // A file outside the data directory is never updated, and other shards may have published the same edits.
        Map<String, Long> known = seen == null || isCopy() ? current.versions() : seen.versions;
        edits.replaceAll(edit -> CatalogEdits.basedOn(
                CatalogEdits.addsOrDeletesAccount(edit) && !deletions.contains(edit) ? known : current.versions(),
                edit));
        Catalog merged = CatalogEdits.mergeAndLog(current, edits);
        if (!merged.equals(current)) {
            store.accept(edits);
            LogEvent.CONFIGURATION_RELOADED.log(LOG, "This shard's files changed {}", edits);
        }
        Set<String> configured = new TreeSet<>(seen == null ? List.of() : seen.configured);
        deletions.forEach(each -> configured.remove(each.name()));
        record(new Seen(text, "", List.copyOf(configured), isCopy() ? Map.of() : merged.versions()));
    }

    /** Whether the users file is the one in the data directory, which follows the catalog. */
    private boolean isCopy() {
        return usersFile().equals(files.path(DocumentStore.USERS).normalize());
    }

    private Path usersFile() {
        return Objects.requireNonNull(local.latest().config().usersFile()).toAbsolutePath().normalize();
    }

    private String readUsersFile() {
        try {
            return Files.exists(usersFile()) ? Files.readString(usersFile()) : "";
        } catch (IOException e) {
            throw new IllegalStateException("cannot read " + usersFile() + ": " + FileErrorFormatter.describe(e), e);
        }
    }

    private static Set<String> namesOf(ServerConfig config) {
        return config.users().stream().map(UserConfig::name).collect(Collectors.toCollection(TreeSet::new));
    }

    @Override
    public synchronized void write(Metadata metadata) {
        files.copy(DocumentStore.SETTINGS, metadata.stored().text());
        String text = ShardFiles.usersText(metadata);
        Seen before = seen == null ? new Seen(readUsersFile(), "", List.of(), Map.of()) : seen;
        Set<String> names = namesOf(local.latest().config());
        names.addAll(before.configured);
        names.retainAll(namesOf(metadata.base()));
        List<String> configured = List.copyOf(names);
        if (!isCopy()) {
            files.copy(DocumentStore.USERS, text);
            record(new Seen(before.users, "", configured, before.versions));
        } else if (text.equals(before.users) && text.isEmpty() != Files.exists(usersFile())) {
            record(new Seen(text, "", configured, Map.of())); // an edit stays in the file until the next reload or start
        } else if (record(new Seen(before.users, text, configured, Map.of()))) {
            boolean edited = differsFrom(List.of("", before.users, before.writing, text));
            if (files.tryWrite(DocumentStore.USERS, text.getBytes(StandardCharsets.UTF_8))) {
                record(new Seen(text, "", configured, Map.of()));
                if (edited) {
                    LogEvent.SHARD_PROBLEM.log(LOG, "Discarded the edits of {}, because the catalog's users changed"
                            + " before a reload; repeat the edits and reload", usersFile());
                }
            }
        }
    }

    private boolean differsFrom(List<String> texts) {
        try {
            return !texts.contains(readUsersFile());
        } catch (IllegalStateException e) {
            return true; // this shard has not written an unreadable file
        }
    }

    private boolean record(Seen next) {
        if (!next.equals(seen) && !files.tryWrite(FILE, CatalogJson.encode(next))) {
            return false;
        }
        seen = next;
        return true;
    }
}
