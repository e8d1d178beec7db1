package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageAction.Kind;
import io.sluicemq.api.admin.MessageOperationStatus;
import io.sluicemq.api.admin.MessageOperationStatus.State;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.base.LogSanitizer;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ManagementShares.Lease;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes that start, follow and cancel operations on messages. An operation outlives its request. */
public final class MessageOperationHttpRoutes {

    private static final String OPERATIONS = "/api/operations/{vhost}";
    private static final int MAX_KEPT = 100;
    private static final int MAX_WAIT_SECONDS = 20;
    private static final int MAX_SELECTOR_CHARACTERS = 1000;

    private static final class Operation {
        private final String id = UUID.randomUUID().toString();
        private final long startedMillis = System.currentTimeMillis();
        private final String user;
        private final String userId;
        private final String virtualHost;
        private final String queue;
        private final String selector;
        private final MessageAction action;

        private final CompletableFuture<Boolean> cancellation = new CompletableFuture<>();
        private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
        private volatile MessageOperationStatus status = new MessageOperationStatus(State.RUNNING, 0, 0, 0, 0, 0, null);
        private volatile @Nullable Throwable failure;

        Operation(ApiRequest call, String selector, MessageAction action) {
            this.user = call.login().user().name();
            this.userId = call.login().user().id();
            this.virtualHost = call.virtualHost();
            this.queue = call.path("name");
            this.selector = LogSanitizer.sanitize(selector, MAX_SELECTOR_CHARACTERS);
            this.action = action;
        }

        ObjectNode json() {
            Throwable failed = failure;
            MessageOperationStatus now = status;
            String reason = failed instanceof OperationRejectedException rejected
                    ? ApiException.describe(rejected.error())
                    : failed != null
                            ? failed.getMessage()
                            : now.error() == null ? null : ApiException.describe(now.error());
            return ApiJson.object().put("id", id).put("action", action.kind().label()).put("preview", action.preview())
                    .put("vhost", virtualHost).put("queue", queue).put("selector", selector).put("user", user)
                    .put("started", startedMillis)
                    .put("state", (failed == null ? now.state() : State.FAILED).name().toLowerCase(Locale.ROOT))
                    .put("reason", reason).put("total", now.total()).put("examined", now.examined())
                    .put("processed", now.processed()).put("skipped", now.skipped()).put("remaining", now.remaining());
        }
    }

    private final BrokerAdmin broker;

    /** Oldest first; guarded by itself. */
    private final List<Operation> operations = new ArrayList<>();

    public MessageOperationHttpRoutes(BrokerAdmin broker) {
        this.broker = broker;
    }

    public List<HttpRoute> routes() {
        return List.of(
                route(Kind.COUNT, "Counts messages"),
                route(Kind.MOVE, "Moves messages to another queue or an exchange"),
                route(Kind.COPY, "Copies messages to a queue or an exchange"),
                route(Kind.RETRY, "Returns dead-lettered messages to their original queues"),
                route(Kind.DELETE, "Deletes messages, including scheduled ones"),
                route(Kind.DELIVER, "Makes scheduled messages ready now"),
                HttpRoute.post(MessageHttpRoutes.QUEUE + "/replay", AdminRole.OPERATOR,
                        "Sends messages from the history to a queue again",
                        "`queue` (the same), `ids`, `selector`, `since`, `until`, `reason`, `count` (all), `preview`"
                                + " (false), `wait` (20 seconds)",
                        call -> start(call, Kind.REPLAY)),
                HttpRoute.get(OPERATIONS, AdminRole.OPERATOR, "Recent operations on messages, newest first",
                        call -> ApiResponse.ofEach(
                                visible(call), Operation::json)),
                HttpRoute.get(OPERATIONS + "/{id}", AdminRole.OPERATOR, "An operation on messages",
                        call -> respond(call, find(call), call.number("wait", 0, MAX_WAIT_SECONDS, 0)))
                        .with("wait", "integer", "seconds to wait for its end, up to 20 (default 0)"),
                HttpRoute.delete(OPERATIONS + "/{id}", AdminRole.OPERATOR, "Cancels an operation on messages", call -> {
                    Operation operation = find(call);
                    operation.cancellation.complete(true);
                    return respond(call, operation, MAX_WAIT_SECONDS);
                }));
    }

    private HttpRoute route(Kind kind, String summary) {
        return HttpRoute.post(MessageHttpRoutes.QUEUE + "/" + kind.label(), AdminRole.OPERATOR, summary,
                (hasTarget(kind) ? "`queue`, or `exchange` and `routing_key`; " : "") + MessageHttpRoutes.SELECTION
                        + ", `count` (all), `preview` (false), `wait` (20 seconds)",
                call -> start(call, kind));
    }

    private static boolean hasTarget(Kind kind) {
        return kind == Kind.MOVE || kind == Kind.COPY;
    }

    private static MessageAction action(ApiRequest call, Kind kind) {
        String queue = kind == Kind.REPLAY ? call.text("queue", call.path("name")) : call.textOrNull("queue");
        String exchange = call.textOrNull("exchange");
        if (hasTarget(kind) && (queue == null ? exchange == null : exchange != null || !call.routingKey().isEmpty())) {
            throw ApiException.badRequest("expected either queue, or exchange and routing_key, in the body");
        }
        if (Stream.of(queue, exchange).anyMatch(name -> name != null && !FieldValueConverter.fitsShortString(name))) {
            throw ApiException.badRequest("the name of the destination is longer than 255 bytes");
        }
        return new MessageAction(kind, exchange == null ? "" : ExchangeHttpRoutes.resolveName(exchange),
                queue == null ? call.routingKey() : queue, call.flag("preview", false));
    }

    private ApiResponse start(ApiRequest call, Kind kind) {
        MessageSelection selection =
                MessageHttpRoutes.selection(call).first(call.bodyNumber("count", 1, Long.MAX_VALUE, Long.MAX_VALUE));
        long wait = call.bodyNumber("wait", 0, MAX_WAIT_SECONDS, MAX_WAIT_SECONDS);
        Operation operation = new Operation(call, selection.selector(), action(call, kind));
        HistoryQuery replayed = kind == Kind.REPLAY ? TraceHttpRoutes.query(call, selection.limit()) : null;
        Consumer<MessageOperationStatus> progress = status -> operation.status = status;
        CompletableFuture<MessageOperationStatus> result;
        Lease running = call.acquireNow(Resource.MESSAGE_OPERATIONS);
        try {
            if (replayed != null) {
                result = broker.replay(call.actor(), operation.virtualHost, operation.queue, replayed, operation.action,
                        progress, operation.cancellation);
            } else {
                result = broker.apply(call.actor(), operation.virtualHost, operation.queue, selection, operation.action,
                        progress, operation.cancellation);
            }
        } catch (RuntimeException e) {
            running.close();
            throw e;
        }
        synchronized (operations) {
            if (operations.size() >= MAX_KEPT) {
                operations.stream().filter(each -> each.ended.isDone()).findFirst().ifPresent(operations::remove);
            }
            operations.add(operation);
        }
        result.whenComplete((status, failure) -> {
            running.close();
            operation.failure = failure instanceof CompletionException ? failure.getCause() : failure;
            operation.status = failure == null ? status : operation.status;
            operation.ended.complete(true);
            operation.cancellation.complete(true); // until then, it refers to the scan and its messages
        });
        ApiResponse response = respond(call, operation, wait);
        if (result.isCompletedExceptionally() && operation.status.processed() == 0) {
            call.await(result); // throws the error
        }
        return response;
    }

    private static ApiResponse respond(ApiRequest call, Operation operation, long waitSeconds) {
        boolean ended = call.await(operation.ended.copy().completeOnTimeout(false, waitSeconds, TimeUnit.SECONDS));
        return ApiResponse.of(ended ? 200 : 202, operation.json());
    }

    /** A selector may contain a customer's data, so only an administrator sees the operations of other users. */
    private List<Operation> visible(ApiRequest call) {
        String host = call.virtualHost();
        boolean all = call.login().hasRole(AdminRole.ADMINISTRATOR);
        synchronized (operations) {
            return operations.reversed().stream().filter(
                    each -> each.virtualHost.equals(host) && (all || each.userId.equals(call.login().user().id())))
                    .toList();
        }
    }

    private Operation find(ApiRequest call) {
        return visible(call).stream().filter(each -> each.id.equals(call.path("id"))).findAny().orElseThrow(
                () -> ApiException.notFound("no operation '" + call.path("id") + "'; a restart or failover ends an"
                        + " operation after its last complete batch"));
    }
}
