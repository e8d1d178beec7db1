package io.sluicemq.metadata.store;

import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.base.FileErrorFormatter;
import io.sluicemq.shard.catalog.LocalShard;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Stores the state of a shard, and tells the followers of a clustered shard whether it is ready. Thread-safe. */
public final class ShardDocuments {
    private static final String READINESS = "shard-readiness";

    private final DocumentStore documents;
    private final long startedMillis;
    private volatile @Nullable List<NotReadyReason> reported;

    /**
     * Why a shard cannot serve, and when its leader has found that. It is stored as the names of the reasons and then the
     * time, such as {@code DRAINING 1700000000000}. A reader ignores the names that it does not know.
     */
    private record Readiness(List<NotReadyReason> reasons, long foundMillis) {
        static final Readiness UNKNOWN = new Readiness(List.of(NotReadyReason.CATALOG_UNCONFIRMED), 0);

        static Readiness parse(byte[] content) {
            List<String> words = List.of(new String(content, StandardCharsets.UTF_8).split("\\W+"));
            return new Readiness(
                    Stream.of(NotReadyReason.values()).filter(each -> words.contains(each.name())).toList(),
                    Long.parseLong(words.getLast()));
        }

        String text() {
            return reasons.stream().map(Enum::name).collect(Collectors.joining(" ")) + " " + foundMillis;
        }
    }

    /** @param startedMillis when this process has started */
    public ShardDocuments(DocumentStore documents, long startedMillis) {
        this.documents = documents;
        this.startedMillis = startedMillis;
    }

    /**
     * Returns the stored state of this shard, or a new one.
     *
     * @throws IllegalArgumentException if it is corrupt or belongs to another shard
     */
    public LocalShard read(ShardList configured) throws IOException {
        byte[] content = documents.read(LocalShard.FILE);
        LocalShard state = content == null ? LocalShard.initial(configured) : LocalShard.parse(content);
        if (!state.name().equals(configured.self())) {
            throw new IllegalArgumentException(
                    "the directory belongs to shard " + state.name() + ", but shards.name is " + configured.self());
        }
        return state;
    }

    /** Returns null if the shard has not joined the others, or if this node is not a running member of its cluster. */
    public @Nullable LocalShard committed() {
        return committed(LocalShard.FILE) instanceof byte[] content ? LocalShard.parse(content) : null;
    }

    private byte @Nullable [] committed(String name) {
        try {
            return documents.committed(name);
        } catch (IOException e) {
            throw new IllegalStateException("cannot read " + name + ": " + FileErrorFormatter.describe(e), e);
        }
    }

    /**
     * Returns the state with which an engine starts. A cluster that was confirmed while this process was running cannot
     * have been restored since, so its failover needs no other shard.
     */
    public LocalShard open(LocalShard stored) {
        Readiness last = lastReadiness();
        reported = null;
        return last.foundMillis > startedMillis && !last.reasons.contains(NotReadyReason.CATALOG_UNCONFIRMED)
                ? stored
                : stored.afterRestart();
    }

    public void store(LocalShard state) {
        documents.put(LocalShard.FILE, state.text());
    }

    /** Has one caller at a time. */
    public void reportReadiness(List<NotReadyReason> reasons, long nowMillis) {
        if (!reasons.equals(reported)) {
            documents.tellFollowers(READINESS, new Readiness(reasons, nowMillis).text());
            reported = reasons;
        }
    }

    /** Returns what the leader has reported. */
    public List<NotReadyReason> readiness() {
        return lastReadiness().reasons;
    }

    private Readiness lastReadiness() {
        return committed(READINESS) instanceof byte[] content ? Readiness.parse(content) : Readiness.UNKNOWN;
    }
}
