package io.sluicemq.server.config.stored;

import io.sluicemq.api.shard.ShardList;
import io.sluicemq.server.config.stored.ShardDefinitions.Members;
import io.sluicemq.server.config.stored.ShardDefinitions.Revision;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/**
 * The identity that a shard stores in {@value #FILE}, and shows to each shard that connects. Immutable.
 *
 * <p>Each start adds a random ID to {@code starts}, and the other shards remember the latest one. An empty, restored or
 * copied data directory lacks the ID that they remember.
 *
 * @param joined whether another shard has ever been verified; until then, the configuration decides the list
 * @param starts the most recent starts, oldest first
 * @param known the latest start of each other shard, by {@link Members#admissionOf}
 */
public record ShardState(
        int format, String name, boolean joined, List<Start> starts, Map<String, String> known,
        ShardDefinitions definitions) {

    public static final String FILE = "shards.json";

    private static final int FORMAT = 1;
    private static final int MAX_STARTS = 1000;
    private static final JsonMapper JSON = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE)
            .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
            .build();

    /** @param version that of the definitions at the start */
    public record Start(String id, long version) {}

    /** Returns the state of a shard that has never started. */
    public static ShardState initial(ShardList configured) {
        return new ShardState(FORMAT, configured.self(), false, List.of(), Map.of(),
                new ShardDefinitions("", new Revision(0, 0, ""), Members.of(configured), "", "", List.of()));
    }

    /** @throws IllegalArgumentException if the content is corrupt or has another format */
    public static ShardState parse(byte[] content) {
        try {
            ShardState state = JSON.readValue(content, ShardState.class);
            if (state.format != FORMAT) {
                throw new IllegalArgumentException("expected format " + FORMAT + ", found " + state.format);
            }
            return state;
        } catch (JacksonException e) {
            throw new IllegalArgumentException("corrupt state of a shard: " + e.getOriginalMessage(), e);
        }
    }

    public String text() {
        return JSON.writeValueAsString(this) + "\n";
    }

    public ShardList list() {
        return definitions.members().seenBy(name);
    }

    public String lastStart() {
        return starts.getLast().id;
    }

    /** Records a start. */
    public ShardState started() {
        List<Start> next = new ArrayList<>(starts.subList(Math.max(0, starts.size() + 1 - MAX_STARTS), starts.size()));
        next.add(new Start(UUID.randomUUID().toString(), definitions.revision().version()));
        return new ShardState(format, name, joined, next, known, definitions);
    }

    /** Replaces the definitions of a shard that has not joined. An owner creates a set, unless it has one. */
    public ShardState configured(ShardList configured, String settings, String users) {
        String set = definitions.set().isEmpty() ? UUID.randomUUID().toString() : definitions.set();
        Revision revision = new Revision(0, definitions.revision().version() + 1, lastStart());
        return new ShardState(format, configured.self(), false, starts, known, new ShardDefinitions(
                configured.isOwner() ? set : "", revision, Members.of(configured), settings, users, List.of()));
    }

    /** Returns whether the definitions of a verified shard replace these. */
    public boolean isBehind(ShardDefinitions other) {
        return !other.set().isEmpty()
                && (definitions.set().isEmpty() || other.revision().isAfter(definitions.revision()));
    }

    public ShardState withDefinitions(ShardDefinitions next) {
        Map<String, String> kept = new HashMap<>(known);
        kept.keySet().retainAll(
                next.members().shards().stream().map(each -> next.members().admissionOf(each.name())).toList());
        return new ShardState(format, name, joined, starts, kept, next);
    }

    /** Remembers a verified shard, and takes its definitions if they are newer. */
    public ShardState meet(ShardState other) {
        ShardDefinitions newest = isBehind(other.definitions) ? other.definitions : definitions;
        Map<String, String> next = new HashMap<>(other.known); // for the shards that this one has never met
        next.putAll(known);
        next.remove(newest.members().admissionOf(name));
        next.put(newest.members().admissionOf(other.name), other.lastStart());
        return new ShardState(format, name, true, starts, next, definitions).withDefinitions(newest);
    }

    /** Returns why two shards must not connect. Both check both directions, so that neither changes its state alone. */
    public Optional<String> conflictWith(ShardState other) {
        return Optional.ofNullable(refusalOf(other)).or(() -> Optional.ofNullable(other.refusalOf(this)));
    }

    private @Nullable String refusalOf(ShardState other) {
        Members members = definitions.members();
        Members theirs = other.definitions.members();
        boolean sameSet = definitions.set().equals(other.definitions.set());
        Members newest = sameSet && isBehind(other.definitions) ? theirs : members;
        String start = known.get(newest.admissionOf(other.name));
        if ((start != null && other.indexOf(start) < 0) || other.hasLost(definitions.revision())) {
            return "shard " + other.name + " has another data directory than the one that shard " + name + " knows:"
                    + " it is empty, restored or a copy, or two processes have that name. If the original is lost,"
                    + " stop shard " + other.name + " and run 'sluicemq shard forget " + other.name + "' on shard "
                    + name;
        }
        boolean joining = other.definitions.set().isEmpty();
        if ((joining || !sameSet) && !members.owner().equals(theirs.owner())) {
            return "shard " + name + " has the owner " + members.owner() + ", but shard " + other.name
                    + " has the owner " + theirs.owner() + "; correct shards.owner";
        }
        if (joining && !list().isOwner()) {
            return "shard " + other.name + " has not joined the owner, shard " + members.owner() + ", yet";
        }
        if (joining && !members.hasSameShards(theirs)) {
            return "shard " + other.name + " cannot join, because its shards.members (" + theirs
                    + ") differ from the owner's (" + members + ")";
        }
        if (!sameSet && !joining && !definitions.set().isEmpty()) {
            return "shards " + name + " and " + other.name + " belong to different sets of shards. If the owner has"
                    + " lost its data directory, stop it and run 'sluicemq shard forget " + members.owner()
                    + "' on another shard";
        }
        return null;
    }

    /** Whether this shard made a change and later started without it, as after restoring a snapshot of its disk. */
    private boolean hasLost(Revision change) {
        int index = indexOf(change.author());
        return change.term() == definitions.revision().term() && index >= 0 && index + 1 < starts.size()
                && starts.get(index + 1).version < change.version();
    }

    private int indexOf(String start) {
        return starts.stream().map(Start::id).toList().indexOf(start);
    }
}
