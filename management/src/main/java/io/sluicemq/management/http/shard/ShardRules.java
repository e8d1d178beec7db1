package io.sluicemq.management.http.shard;

import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ShardRequests;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.ObjectNode;

/** Decides which shards answer a request, and how their responses become one. Thread-safe; may block. */
public final class ShardRules {

    /** The first constant that matches a route's method and path, without {@code /api/} and parameter names, applies. */
    private enum Rule {
        /** The process that the client has asked answers. */
        PROCESS("GET (cluster|cluster/.*|internal/.*)|POST shards/_/(forget|owner)"),

        /** A change of the definitions. */
        OWNER("(PUT|POST|DELETE) (users|groups|[a-z-]*permissions|[a-z]+-limits|vhosts|[a-z-]*policies|address-settings"
                + "|definitions|internal/users)(/.*)?|(POST|DELETE) shards/_/drain"),

        /** The handler queries the shards itself. */
        HANDLER("GET shards|POST queues/_/_/(count|move|copy|retry|delete|deliver)"),

        /** Like {@link #HANDLER}, but cannot be restricted to one shard. */
        DRAIN("[A-Z]+ shards/_/drain.*"),

        /** A paged list of what has a part on each shard. */
        SUMMED_LIST("GET (queues|topics|subscriptions|addresses|bindings)(/_)?"),

        /** A paged list of what belongs to one shard. */
        LIST("GET (connections|connections/username/_|channels|vhosts/_/(connections|channels)|(consumers|xa)(/_)?"
                + "|links(/_){0,2})"),

        /** A sum that also shows the part of each shard. */
        DETAIL("GET ((queues|topics|subscriptions)/_/_|why)"),

        SUM("GET (overview|vhosts(/_)?|flow|history(/_/_)?|why/history|unrouted|addresses/_/_/routing"
                + "|queues/_/_/bindings|exchanges/_/_/bindings/source)"),

        /** An array of what belongs to one shard. */
        ROWS("GET (addresses/_/_|events|operations/_|connections/_/channels)"),

        /** A resource that is on any one shard. */
        ONE("GET ((connections|channels)/_|queues/_/_/settings)"),

        /** An action that is complete only if every shard has performed it. */
        EVERY("DELETE connections/username/_|POST links/_/_/release"),

        /** The first shard that has the resource answers. */
        FIRST("DELETE connections/_|(GET|DELETE) operations/_/_|POST xa/_/_/[a-z]+|GET queues/_/_/messages/_/body"
                + "|POST (queues/_/_/import|(exchanges|addresses)/_/_/publish)"),

        /** Like {@link #FIRST}, but the core extends the action on a shared queue to all shards. */
        QUEUE_ACTION("DELETE (queues/_/_(/contents)?|subscriptions/_/_)|POST queues/_/_/(pause|resume)"),

        MESSAGES("POST queues/_/_/(get|browse|export)"),

        /** Any shard knows the answer, or answers for itself. */
        ANY("GET .*");

        private final Pattern routes;

        Rule(String routes) {
            this.routes = Pattern.compile(routes);
        }

        static Rule of(HttpRoute route) {
            String key = route.method() + " " + route.path().replace("/api/", "").replaceAll("\\{[^}]*}", "_");
            return Stream.of(values()).filter(each -> each.routes.matcher(key).matches()).findFirst().orElse(PROCESS);
        }
    }

    /** The fields of each element of {@code shards} in a detail. */
    private static final Set<String> PART_FIELDS = Set.of("state", "problems", "messages", "messages_ready",
            "messages_unacknowledged", "messages_delayed", "message_bytes", "oldest_message_age_ms", "consumers",
            "producers", "waiting_producers", "used_bytes", "used_messages", "message_stats", "resource_alarm",
            "cluster", "omitted", "links_omitted");

    /** Each holds the sort keys of a whole list. */
    private final Semaphore lists = new Semaphore(4, true);

    private final PartitionReader messages = new PartitionReader();

    /** Adds the parameter that restricts a request to one shard, if the route allows that. */
    public static HttpRoute withParameter(HttpRoute route) {
        return Set.of(Rule.PROCESS, Rule.OWNER, Rule.DRAIN, Rule.QUEUE_ACTION).contains(Rule.of(route))
                ? route
                : route.with(ShardRequests.PARAMETER, "string", "restrict the request to this shard");
    }

    /** Returns whether a request may involve other shards. */
    public static boolean covers(HttpRoute route, ApiRequest call) {
        Rule rule = Rule.of(route);
        return rule != Rule.PROCESS && (rule != Rule.ANY || call.query(ShardRequests.PARAMETER) != null)
                && route.path().startsWith("/api/");
    }

    /** Answers a request that {@link #covers} accepts. */
    public ApiResponse respond(HttpRoute route, ApiRequest call, ShardRequests shards) {
        try {
            Rule rule = Rule.of(route);
            return shards.mark(switch (rule) {
                case PROCESS, HANDLER, DRAIN -> route.handler().handle(call);
                case OWNER -> atOwner(route, call, shards);
                case SUMMED_LIST, LIST -> list(call, shards, rule == Rule.SUMMED_LIST);
                case DETAIL, SUM, ROWS -> ApiResponse.of(trim(route, call, merge(shards, rule)));
                case ONE -> one(shards);
                case EVERY -> onEveryShard(call, shards);
                case FIRST, QUEUE_ACTION, ANY -> onFirstShard(shards);
                case MESSAGES -> messages.respond(route, call, shards);
            });
        } catch (ApiException e) {
            return shards.mark(e.toResponse());
        }
    }

    private static ApiResponse atOwner(HttpRoute route, ApiRequest call, ShardRequests shards) {
        String owner = shards.network().list().owner();
        if (shards.network().list().isOwner()) {
            return route.handler().handle(call);
        }
        if (shards.network().unavailable(owner) instanceof String reason) {
            throw new ApiException(503, "shard_unavailable",
                    "shard " + owner + ", which owns the definitions, is unavailable: " + reason);
        }
        return shards.send(owner, shards.origin());
    }

    private ApiResponse list(ApiRequest call, ShardRequests shards, boolean summed) {
        call.acquire(lists, "too many concurrent requests for lists");
        try {
            return new ListMerger(call, shards, summed).respond();
        } finally {
            lists.release();
        }
    }

    private static JsonNode merge(ShardRequests shards, Rule rule) {
        String field = rule == Rule.ROWS ? JsonMerger.ROWS : "";
        JsonNode merged = MissingNode.getInstance();
        ArrayNode parts = ApiJson.array();
        for (Map.Entry<String, ApiResponse> each : shards.gather(shards.origin(), false).entrySet()) {
            JsonNode json = JsonMerger.label(field, ApiJson.readAny(each.getValue().body()), each.getKey());
            ObjectNode part = parts.addObject().put("shard", each.getKey());
            json.propertyStream().filter(entry -> PART_FIELDS.contains(entry.getKey()))
                    .forEach(entry -> part.set(entry.getKey(), entry.getValue().deepCopy()));
            merged = JsonMerger.merge(field, merged, json);
        }
        if (merged instanceof ObjectNode object) {
            ArrayNode partial = object.putArray("partial");
            shards.missing().forEach((shard, reason) -> partial.addObject().put("shard", shard).put("reason", reason));
            if (rule == Rule.DETAIL) {
                object.set("shards",
                        sorted(parts, Comparator.comparing(each -> each.path("shard").asString()), parts.size()));
            }
        }
        return JsonMerger.complete(merged);
    }

    /** Restores the order and the length of the routes that return the latest entries. */
    private static JsonNode trim(HttpRoute route, ApiRequest call, JsonNode json) {
        if (json.path("episodes") instanceof ArrayNode episodes) {
            ArrayNode kept = sorted(episodes, Comparator.comparing((JsonNode each) -> each.hasNonNull("end"))
                    .thenComparing(descending("longest_ms")), call.number("count", 1, Integer.MAX_VALUE, 100));
            return ((ObjectNode) json).put("omitted", json.path("omitted").asInt() + episodes.size() - kept.size())
                    .set("episodes", sorted(kept, descending("start"), kept.size()));
        }
        return switch (route.path()) {
            case "/api/events" -> sorted(json, descending("at"), call.number("count", 1, Integer.MAX_VALUE, 200));
            case "/api/unrouted" -> sorted(json, descending("last_at"), json.size());
            case "/api/operations/{vhost}" -> sorted(json, descending("started"), json.size());
            default -> json;
        };
    }

    private static Comparator<JsonNode> descending(String field) {
        return Comparator.comparingLong(each -> -each.path(field).asLong());
    }

    private static ArrayNode sorted(JsonNode array, Comparator<JsonNode> order, int max) {
        return ApiJson.array().addAll(array.valueStream().sorted(order).limit(max).toList());
    }

    private static ApiResponse one(ShardRequests shards) {
        Map.Entry<String, ApiResponse> found = shards.gather(shards.origin(), false).firstEntry();
        JsonNode json = ApiJson.readAny(found.getValue().body());
        return ApiResponse.of(json instanceof ObjectNode object ? object.put("shard", found.getKey()) : json);
    }

    private static ApiResponse onEveryShard(ApiRequest call, ShardRequests shards) {
        List<ApiResponse> responses = List.copyOf(shards.gather(shards.origin(), false).values());
        // An operator releases the messages that are in doubt with a shard because that shard is down.
        boolean releasesMissing = shards.origin().method().equals("POST")
                && shards.missing().keySet().equals(Set.of(call.path("name")));
        if (!shards.missing().isEmpty() && (!releasesMissing || responses.isEmpty())) {
            throw shards.unavailable("the action has not reached every shard");
        }
        return responses.getFirst().contentType() == null
                ? responses.getFirst()
                : ApiResponse.of(responses.stream().map(each -> ApiJson.readAny(each.body()))
                        .reduce((a, b) -> JsonMerger.merge("", a, b)).orElseThrow());
    }

    /** A resource that no shard reports may be on one that is unavailable, so the response is then a 503. */
    private static ApiResponse onFirstShard(ShardRequests shards) {
        ApiResponse notFound = null;
        for (String shard : shards.names()) {
            if (shards.isConnected(shard)) {
                ApiResponse response = shards.send(shard, shards.origin());
                if (response.status() != 404) {
                    return response;
                }
                notFound = notFound == null ? response : notFound;
            }
        }
        if (notFound == null || !shards.missing().isEmpty()) {
            throw shards.unavailable(notFound == null
                    ? "no shard has answered"
                    : ApiJson.read(notFound.body()).path("reason").asString() + " on the available shards");
        }
        return notFound;
    }
}
