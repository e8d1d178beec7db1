package io.sluicemq.shard.catalog;

import io.sluicemq.api.shard.Placement;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.node.ObjectNode;

/** The encoding of the stored state and of the requests between shards. */
public final class CatalogJson {

    private static final JsonMapper JSON = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE)
            .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
            .addModule(new SimpleModule()
                    .addSerializer(Placement.class, new PlacementWriter())
                    .addDeserializer(Placement.class, new PlacementReader()))
            .build();

    /** The values of the fields that the previous build neither writes nor reads. */
    private static final Map<Class<?>, String> ADDED_FIELDS =
            Map.of(LocalShard.Stored.class,
                    "{\"edits\": [], \"outdated\": " + JSON.writeValueAsString(OutdatedEvidence.NONE) + "}",
                    ShardStatus.class, "{\"restarted\": false}",
                    Catalog.class, "{\"versions\": {}}", CatalogReplica.WriteResult.class, "{}");

    /** The stored form has lists and unused fields, which the shards of the previous build require. */
    private record StoredPlacement(long epoch, List<String> shards, boolean partitioned, List<String> pending,
            String declarations, Placement.@Nullable Move move, Placement.Drain drain, String moveFailure) {}

    private static final class PlacementWriter extends ValueSerializer<Placement> {
        @Override
        public void serialize(Placement value, JsonGenerator out, SerializationContext context) {
            List<String> shards = List.of(value.shard());
            context.writeValue(out, new StoredPlacement(value.epoch(), shards, false,
                    value.pending() ? shards : List.of(), "", value.move(), value.drain(), value.moveFailure()));
        }
    }

    private static final class PlacementReader extends ValueDeserializer<Placement> {
        @Override
        public Placement deserialize(JsonParser in, DeserializationContext context) {
            StoredPlacement stored = context.readValue(in, StoredPlacement.class);
            if (stored.partitioned || stored.shards.size() != 1) {
                return context.reportInputMismatch(this, "a virtual host must be on one shard, without partitions");
            }
            return new Placement(stored.epoch, stored.shards.getFirst(), !stored.pending.isEmpty(), stored.move,
                    stored.drain, stored.moveFailure);
        }
    }

    private CatalogJson() {}

    public static byte[] encode(Record value) {
        // The shards of the previous build require this field.
        return JSON.writeValueAsBytes(
                value instanceof ShardStatus ? JSON.<ObjectNode>valueToTree(value).put("backup-set", "") : value);
    }

    static List<String> partitionedHosts(byte[] storedShard) {
        try {
            return JSON.readTree(storedShard).at("/catalog/placements").propertyStream()
                    .filter(each -> each.getValue().path("partitioned").asBoolean(false))
                    .map(Map.Entry::getKey).toList();
        } catch (JacksonException e) {
            return List.of(); // the decoder of the content reports its corruption
        }
    }

    /** @throws IllegalArgumentException if the content is corrupt */
    public static <T extends Record> T decode(byte[] content, Class<T> type) {
        try {
            if (!(ADDED_FIELDS.get(type) instanceof String added)) {
                return JSON.readValue(content, type);
            }
            ObjectNode json = JSON.readValue(added, ObjectNode.class);
            json.setAll(JSON.readValue(content, ObjectNode.class));
            if (json.get("catalog") instanceof ObjectNode catalog) {
                catalog.withObjectProperty("versions");
            }
            return JSON.treeToValue(json, type);
        } catch (JacksonException e) {
            throw new IllegalArgumentException("corrupt content: " + e.getOriginalMessage(), e);
        }
    }
}
