package io.sluicemq.management.http.shard;

import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.CommonJsonFields;
import java.util.List;
import java.util.Map;
import java.util.Set;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Merges the JSON of several shards by the names of its fields. Unless a table below says otherwise, numbers are added,
 * objects are merged field by field, the elements of arrays are merged by identity, and the first text stays.
 */
final class JsonMerger {

    /** The name to give for an array whose elements each belong to one shard. */
    static final String ROWS = "rows";

    /** Arrays whose elements each belong to one shard, which they then name. */
    private static final Set<String> PER_SHARD = Set.of(ROWS, "addresses", "consumer_details", "consumers", "episodes",
            "links", "producer_details", "producers", "resources", "waiting", "waits", "reached", "backlogs",
            "unrouted", "traces");

    /** Definitions, and values that describe one process. The first that is not null stays. */
    private static final Set<String> FIRST = Set.of("arguments", "effective_policy_definition", "from", "interval_ms",
            "limits", "listeners", "loops", "now", "at", "resource_alarm", "rest", "slow_consumer_rule", "started",
            "uptime");

    private static final Set<String> HIGHEST =
            Set.of("bindings", "evicted_until", "last_at", "oldest_message_age_ms", "recorded_since",
                    "recovery_point_age_ms");

    /** The fields that identify an element of an array. */
    private static final List<String> IDENTITY = List.of("vhost", "name", "queue", "kind", "address", "source",
            "source_type", "destination", "destination_type", "properties_key");

    private JsonMerger() {}

    /** Marks what belongs to one shard in that shard's response, which it returns. */
    static JsonNode label(String field, JsonNode json, String shard) {
        if (json.isArray() && PER_SHARD.contains(field)) {
            json.forEach(each -> ((ObjectNode) each).put("shard", shard));
        } else if (json instanceof ObjectNode alarm && field.equals("resource_alarm")) {
            alarm.put("shard", shard);
        } else if (json.isArray()) {
            json.forEach(each -> label("", each, shard));
        } else if (json instanceof ObjectNode object && !FIRST.contains(field)) {
            object.forEachEntry((name, value) -> label(name, value, shard));
        }
        return json;
    }

    /** Returns the merged value of a field. May change and return either argument. */
    static JsonNode merge(String field, JsonNode first, JsonNode other) {
        if (first.isMissingNode() || first.isNull()) {
            return other;
        }
        if (FIRST.contains(field) || first.getNodeType() != other.getNodeType()) {
            return first;
        }
        return switch (first.getNodeType()) {
            case OBJECT -> {
                other.forEachEntry(
                        (name, value) -> ((ObjectNode) first).set(name, merge(name, first.path(name), value)));
                yield first;
            }
            case ARRAY -> mergeArrays(field, (ArrayNode) first, (ArrayNode) other);
            case NUMBER -> HIGHEST.contains(field)
                    ? ApiJson.value(Math.max(first.asLong(), other.asLong()))
                    : sum(first, other);
            case BOOLEAN -> first.asBoolean() ? first : other;
            default -> field.equals("state") && first.asString().equals("running") ? other : first;
        };
    }

    private static JsonNode sum(JsonNode first, JsonNode other) {
        return first.isIntegralNumber() && other.isIntegralNumber()
                ? ApiJson.value(first.asLong() + other.asLong())
                : ApiJson.value(CommonJsonFields.rounded(first.asDouble() + other.asDouble()));
    }

    private static JsonNode mergeArrays(String field, ArrayNode first, ArrayNode other) {
        if (PER_SHARD.contains(field)) {
            return first.addAll(other);
        }
        if (field.equals("samples")) { // the shards sample at different instants, so pair them from the latest
            ArrayNode longer = first.size() < other.size() ? other : first;
            ArrayNode shorter = first.size() < other.size() ? first : other;
            for (int age = 1; age <= shorter.size(); age++) {
                merge("", longer.get(longer.size() - age), shorter.get(shorter.size() - age));
            }
            return longer;
        }
        Map<Object, JsonNode> merged = new MixedKeyMap<>();
        for (JsonNode each : first.addAll(other)) {
            merged.merge(each.isObject() ? IDENTITY.stream().map(each::get).toList() : each, each,
                    (known, next) -> known.isObject() ? merge("", known, next) : known);
        }
        return ApiJson.array().addAll(merged.values());
    }
}
