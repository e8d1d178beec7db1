package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageTrace;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ManagementShares.Lease;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** The HTTP route that searches the message histories of a virtual host. */
public final class TraceHttpRoutes {
    private static final int MAX_MESSAGES = 1000;
    private static final int DEFAULT_MESSAGES = 20;
    private static final int MAX_IDS = 1000;

    private final BrokerAdmin broker;

    public TraceHttpRoutes(BrokerAdmin broker) {
        this.broker = broker;
    }

    public List<HttpRoute> routes() {
        return List
                .of(HttpRoute.post("/api/trace/{vhost}", AdminRole.OPERATOR, "Returns the recorded paths of messages",
                        "`ids`, `selector`, `since`, `until`, `count` (20, at most 1000)", this::trace));
    }

    static HistoryQuery query(ApiRequest call, long limit) {
        String reason = call.text("reason", "");
        if (!reason.isEmpty() && !HistoryQuery.REASONS.contains(reason)) {
            throw ApiException.unknown("reason", reason, HistoryQuery.REASONS);
        }
        HistoryQuery query = new HistoryQuery(ImmutableCopy.ofSet(call.texts("ids")), call.text("selector", ""),
                time(call, "since", 0), time(call, "until", Long.MAX_VALUE), reason, limit);
        if (query.ids().size() > MAX_IDS) {
            throw ApiException.badRequest("ids has " + query.ids().size() + " elements: expected at most " + MAX_IDS);
        } else if (query.sinceMillis() > query.untilMillis()) {
            throw ApiException.badRequest("since is later than until");
        }
        return query;
    }

    private static long time(ApiRequest call, String name, long fallback) {
        if (!call.json().path(name).isString()) {
            return call.bodyNumber(name, 0, Long.MAX_VALUE, fallback);
        }
        String text = call.text(name);
        try {
            return text.contains(":")
                    ? OffsetDateTime.parse(text).toInstant().toEpochMilli()
                    : System.currentTimeMillis() - OptionType.DURATION.parse(text).toMillis();
        } catch (DateTimeParseException | InvalidOptionValueException | ArithmeticException e) {
            throw ApiException.badRequest(
                    name + " is '" + text + "': expected an age such as 30m, or a time such as 2026-05-04T09:30:00Z");
        }
    }

    private ApiResponse trace(ApiRequest call) {
        HistoryQuery query = query(call, call.bodyNumber("count", 1, MAX_MESSAGES, DEFAULT_MESSAGES));
        String virtualHost = call.virtualHost();
        try (Lease _ = call.acquire(Resource.MANAGEMENT_QUERIES, 1)) {
            MessageTrace.Result result = call.await(broker.trace(call.actor(), virtualHost, query));
            ObjectNode json =
                    ApiJson.object().put("omitted", result.omitted()).put("recorded_since", result.sinceMillis());
            result.incomplete().forEach(json.putArray("incomplete")::add);
            json.putArray("traces").addAll(result.messages().stream().map(TraceHttpRoutes::json).toList());
            byte[] bytes = ApiJson.bytes(json);
            Lease memory = call.acquire(Resource.HTTP_RESPONSE_MEMORY, bytes.length);
            return MessageHttpRoutes.respondChunked(memory, ApiResponse.JSON, out -> out.write(bytes));
        }
    }

    private static ObjectNode json(MessageTrace trace) {
        ObjectNode json = ApiJson.object().put("message_id", orNull(trace.messageId()))
                .put("correlation_id", orNull(trace.correlationId())).put("trace_id", orNull(trace.traceId()))
                .put("at", trace.events().getFirst().timeMillis()).put("complete", trace.complete());
        ArrayNode queues = json.putArray("queues");
        trace.states().forEach((queue, state) -> queues.addObject().put("queue", queue).put("state", state));
        json.putArray("events").addAll(trace.events().stream().map(TraceHttpRoutes::json).toList());
        return json;
    }

    private static ObjectNode json(MessageTrace.Event event) {
        ObjectNode json = ApiJson.object().put("at", event.timeMillis()).put("event", event.kind())
                .put("queue", orNull(event.queue())).put("client", orNull(event.client()))
                .put("reason", orNull(event.reason()))
                .put("waited_ms", event.waitedMillis() < 0 ? null : Long.valueOf(event.waitedMillis()))
                .put("text", describe(event));
        if (event.route() instanceof MessageTrace.Route route) {
            route.queues().forEach(
                    json.put("exchange", route.exchange()).put("routing_key", route.routingKey())
                            .putArray("routed_to")::add);
        }
        return json;
    }

    private static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private static String describe(MessageTrace.Event event) {
        String preposition = List.of("delivered", "read").contains(event.kind()) ? "to " : "by ";
        String client = event.client().isEmpty() ? "" : preposition + event.client();
        if (!(event.route() instanceof MessageTrace.Route route)) {
            return (event.reason() + " " + client).strip();
        }
        String address = route.exchange().isEmpty()
                ? "'" + route.routingKey() + "'"
                : "exchange '" + route.exchange() + "' with key '" + route.routingKey() + "'";
        return (client + (event.kind().equals("replayed") ? "" : " to " + address)).strip() + "; routed "
                + (route.queues().isEmpty() ? "nowhere" : "to " + String.join(", ", route.queues()))
                + (event.reason().isEmpty() ? "" : ": " + event.reason());
    }
}
