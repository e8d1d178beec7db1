package io.sluicemq.management.http.resource;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerAdmin.GetMode;
import io.sluicemq.api.admin.MessageMoveResult;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.admin.MoveTarget;
import io.sluicemq.api.admin.ProvisioningAdmin;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.ColumnSelection;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import io.sluicemq.management.http.route.RecordJson;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache.SortEntry;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for queues and their messages. */
public final class QueueHttpRoutes {

    private static final int MAX_MESSAGES = 1000;
    private static final int MAX_BODY_BYTES = 1 << 20;
    private static final int DEFAULT_BODY_BYTES = 50_000;
    private static final long SETTLE_TIMEOUT_SECONDS = 10;
    private static final String ONE = "/api/queues/{vhost}/{name}";

    private final BrokerAdmin broker;
    private final BrokerSnapshotCache snapshots;
    private final String node;
    private final ProvisioningAdmin provisioning;
    /** Each response holds up to 16 MiB until the client has read it; together they may use a sixteenth of the heap. */
    private final Semaphore messageResponses =
            new Semaphore(Math.clamp(Runtime.getRuntime().maxMemory() / (256L << 20), 1, 32), true);

    /** Sort keys that are available without querying the queue's event loop. */
    private final ListPaginator<QueueDescriptor> byDefinition = new ListPaginator<>(
            QueueDescriptor::name,
            Comparator.comparing(QueueDescriptor::virtualHost).thenComparing(QueueDescriptor::name))
            .key("name", QueueDescriptor::name)
            .key("vhost", QueueDescriptor::virtualHost)
            .key("durable", queue -> queue.spec().durable())
            .key("auto_delete", queue -> queue.spec().autoDelete())
            .key("exclusive", queue -> queue.spec().exclusive());

    private final ListPaginator<QueueView> byAll = new ListPaginator<>(
            QueueView::name,
            Comparator.comparing((QueueView queue) -> queue.descriptor().virtualHost()).thenComparing(QueueView::name))
            .key("name", QueueView::name)
            .key("vhost", queue -> queue.descriptor().virtualHost())
            .key("durable", queue -> queue.descriptor().spec().durable())
            .key("auto_delete", queue -> queue.descriptor().spec().autoDelete())
            .key("exclusive", queue -> queue.descriptor().spec().exclusive())
            .key("messages", QueueView::messages)
            .key("messages_ready", QueueView::readyMessages)
            .key("messages_unacknowledged", QueueView::unsettledMessages)
            .key("messages_delayed", QueueView::delayedMessages)
            .key("messages_deferred", QueueView::deferredMessages)
            .key("messages_dlx", QueueView::pendingDeadLetters)
            .key("message_bytes", QueueView::bytes)
            .key("memory", QueueView::residentBytes)
            .key("used_bytes", QueueView::usedBytes)
            .key("consumers", QueueView::consumers)
            .key("waiting_producers", QueueView::blockedProducers)
            .key("state", QueueView::state)
            .key("oldest_message_age_ms", QueueView::oldestMillis)
            .key("dropped_messages", QueueView::droppedMessages)
            .key("message_stats.publish", queue -> queue.rates().in())
            .key("message_stats.publish_details.rate", queue -> queue.rates().inRate())
            .key("message_stats.deliver_get", queue -> queue.rates().out())
            .key("message_stats.deliver_get_details.rate", queue -> queue.rates().outRate())
            .key("message_stats.ack", queue -> queue.rates().acknowledged())
            .key("message_stats.ack_details.rate", queue -> queue.rates().acknowledgedRate());

    public QueueHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server) {
        this.broker = broker;
        this.snapshots = snapshots;
        this.node = server.nodeName();
        this.provisioning = server.provisioning();
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/queues", AdminRole.MONITOR, "All queues",
                        call -> list(call, call.visibleVirtualHosts())).paged(),
                HttpRoute.get("/api/queues/{vhost}", AdminRole.MONITOR, "The queues of a virtual host", this::ofHost)
                        .paged(),
                HttpRoute.get(ONE, AdminRole.MONITOR, "A queue", this::one),
                HttpRoute.put(ONE, AdminRole.OPERATOR, "Declares a queue",
                        "`durable` (true), `auto_delete` (false), `arguments`", this::declare),
                HttpRoute.delete(ONE, AdminRole.OPERATOR, "Deletes a queue", this::delete)
                        .with("if-unused", "boolean", "only if it has no consumers")
                        .with("if-empty", "boolean", "only if it has no messages"),
                HttpRoute.get(ONE + "/bindings", AdminRole.MONITOR, "The bindings of a queue", this::bindings),
                HttpRoute.delete(ONE + "/contents", AdminRole.OPERATOR, "Purges a queue's ready messages", this::purge),
                HttpRoute.post(ONE + "/get", AdminRole.OPERATOR, "Consumes messages from a queue",
                        "`count` (1 to 1000), `ackmode` (ack_requeue_true, ack_requeue_false, reject_requeue_true or"
                                + " reject_requeue_false), `encoding` (auto or base64), `truncate` (bytes of each body)",
                        this::get),
                HttpRoute.post(ONE + "/browse", AdminRole.OPERATOR,
                        "Returns a queue's first messages without consuming them",
                        "`count` (1 to 1000), `encoding` (auto or base64), `truncate` (bytes of each body)",
                        this::browse),
                HttpRoute.post(ONE + "/pause", AdminRole.OPERATOR, "Pauses delivery from a queue", "empty",
                        call -> pause(call, true)),
                HttpRoute.post(ONE + "/resume", AdminRole.OPERATOR, "Resumes delivery from a queue", "empty",
                        call -> pause(call, false)),
                HttpRoute.post(ONE + "/move", AdminRole.OPERATOR, "Moves messages to another queue or an exchange",
                        "`queue`, or `exchange` and `routing_key`; `count` (all)", this::move),
                HttpRoute.post(ONE + "/retry", AdminRole.OPERATOR,
                        "Returns dead-lettered messages to their original queues", "`count` (all)",
                        call -> move(call, new MoveTarget.ToOrigin())));
    }

    // ---- lists

    private ApiResponse ofHost(ApiRequest call) {
        String host = call.virtualHost();
        broker.queueCount(host); // throws if the virtual host does not exist
        return list(call, List.of(host));
    }

    /** Keeps only the sort key of each queue, then fetches full statistics for the requested page. */
    private ApiResponse list(ApiRequest call, List<String> hosts) {
        ColumnSelection columns = ColumnSelection.of(call);
        Function<QueueView, ObjectNode> row = this::json;
        String sort = call.query("sort");
        if (sort == null || byDefinition.hasKey(sort)) {
            var page = byDefinition.page(call, snapshots.queues(call, hosts));
            return page.of(call.await(broker.describeQueues(page.items()))).toResponse(row, columns);
        }
        if (!byAll.hasKey(sort)) {
            byAll.page(call, List.of()); // throws an error that lists the valid sort keys
        }
        var page = new ListPaginator<SortEntry>(
                each -> each.info().name(),
                Comparator.comparing((SortEntry each) -> each.info().virtualHost())
                        .thenComparing(each -> each.info().name()))
                .key(sort, SortEntry::key)
                .page(call, snapshots.sortEntries(call, hosts, sort, byAll.key(sort)));
        List<QueueView> views = call.await(broker.describeQueues(page.items().stream().map(SortEntry::info).toList()));
        // Sort again: the values may have changed since the page was selected.
        return page.of(views.stream().sorted(byAll.order(call)).toList()).toResponse(row, columns);
    }

    private QueueDescriptor find(ApiRequest call) {
        return broker.queue(call.virtualHost(), call.path("name"))
                .orElseThrow(() -> ApiException.notFound(
                        "no queue '" + call.path("name") + "' in vhost '" + call.path("vhost") + "'"));
    }

    private ApiResponse one(ApiRequest call) {
        QueueDescriptor info = find(call);
        List<QueueView> found = call.await(broker.describeQueues(List.of(info)));
        if (found.isEmpty()) {
            throw ApiException.notFound("queue '" + info.name() + "' was deleted during the request");
        }
        ObjectNode json = json(found.getFirst());
        ArrayNode consumers = json.putArray("consumer_details");
        call.await(broker.consumers(List.of(info)))
                .forEach(consumer -> consumers.add(ConnectionHttpRoutes.json(consumer)));
        return ApiResponse.of(json);
    }

    private ObjectNode json(QueueView queue) {
        QueueSpec spec = queue.descriptor().spec();
        ObjectNode json = ApiJson.object()
                .put("name", queue.name())
                .put("vhost", queue.descriptor().virtualHost())
                .put("type", spec.type())
                .put("node", node)
                .put("durable", spec.durable())
                .put("auto_delete", spec.autoDelete())
                .put("exclusive", spec.exclusive())
                .put("owner", queue.descriptor().owner().isEmpty() ? null : queue.descriptor().owner());
        json.set("arguments", ApiJson.map(spec.arguments()));
        ProvisioningAdmin.AppliedPolicies policies = provisioning.policiesOf(queue.descriptor().virtualHost(), spec);
        json.put("policy", policies.policy())
                .put("operator_policy", policies.operatorPolicy())
                .set("effective_policy_definition", ApiJson.map(policies.definition()));
        json.put("state", queue.state())
                .put("paused", queue.paused())
                .put("consumers", queue.consumers())
                .put("messages", queue.messages())
                .put("messages_ready", queue.readyMessages())
                .put("messages_unacknowledged", queue.unsettledMessages())
                .put("messages_delayed", queue.delayedMessages())
                .put("messages_deferred", queue.deferredMessages())
                .put("messages_dlx", queue.pendingDeadLetters())
                .put("message_bytes", queue.bytes())
                .put("message_bytes_ready", queue.readyBytes())
                .put("message_bytes_unacknowledged", queue.unsettledBytes())
                .put("messages_ram", queue.residentMessages())
                .put("memory", queue.residentBytes())
                .put("messages_paged_out", queue.readyMessages() - queue.residentMessages())
                .put("oldest_message_age_ms", queue.oldestMillis() < 0 ? null : (Long) queue.oldestMillis())
                .put("used_bytes", queue.usedBytes())
                .put("used_messages", queue.usedMessages())
                .put("dropped_messages", queue.droppedMessages())
                .put("refused_messages", queue.rejectedMessages())
                .put("waiting_producers", queue.blockedProducers());
        ObjectNode removed = json.put("enqueued_messages", queue.enqueuedMessages()).putObject("removed_messages");
        queue.removedMessages().forEach((reason, count) -> removed.put(reason.label(), count));
        json.set("limits", RecordJson.write(queue.limits()));
        json.set("message_stats", CommonJsonFields.stats(queue.rates()));
        return json;
    }

    private ApiResponse bindings(ApiRequest call) {
        QueueDescriptor info = find(call);
        List<BindingSpec> all = new ArrayList<>(broker.bindingsTo(info.virtualHost(), info.name(), false));
        all.addFirst(BindingHttpRoutes.ofDefaultExchange(info.name()));
        return BindingHttpRoutes.respond(info.virtualHost(), all);
    }

    // ---- actions

    private ApiResponse declare(ApiRequest call) {
        String host = call.virtualHost();
        String name = call.path("name");
        boolean exists = broker.queue(host, name).isPresent();
        if (!exists) {
            ApiException.rejectReservedName(BrokerError.Kind.QUEUE, name);
        }
        call.await(broker.declareQueue(call.actor(), host, read(call, name)));
        return ApiResponse.of(exists ? 204 : 201);
    }

    /** Accepts the queue type as the field {@code type}, which RabbitMQ 3 exports and some tools send. */
    public static QueueSpec read(ApiRequest body, String name) {
        QueueSpec spec = new QueueSpec(
                name, body.flag("durable", true), false, body.flag("auto_delete", false), body.arguments("arguments"));
        String type = body.text("type", "");
        return spec.arguments().containsKey(QueueSpec.TYPE) || type.isEmpty() || type.equals(spec.type())
                ? spec
                : spec.with(QueueSpec.TYPE, type);
    }

    private ApiResponse delete(ApiRequest call) {
        QueueDescriptor info = find(call);
        call.await(broker.deleteQueue(
                call.actor(), info.virtualHost(), info.name(), call.flag("if-unused"), call.flag("if-empty")));
        return ApiResponse.of(204);
    }

    private ApiResponse purge(ApiRequest call) {
        QueueDescriptor info = find(call);
        call.await(broker.purge(call.actor(), info.virtualHost(), info.name()));
        return ApiResponse.of(204);
    }

    private ApiResponse get(ApiRequest call) {
        QueueDescriptor info = find(call);
        GetMode mode = switch (call.text("ackmode", "ack_requeue_true")) {
            case "ack_requeue_true", "reject_requeue_true" -> GetMode.REQUEUE;
            case "ack_requeue_false" -> GetMode.ACCEPT;
            case "reject_requeue_false" -> GetMode.REJECT;
            default ->
                throw ApiException.badRequest("ackmode is '" + call.text("ackmode")
                        + "': expected one of ack_requeue_true, ack_requeue_false, reject_requeue_true,"
                        + " reject_requeue_false");
        };
        if (mode == GetMode.REQUEUE) {
            return messages(call, () -> broker.get(
                    call.actor(), info.virtualHost(), info.name(), count(call), mode, truncate(call)));
        }
        return consume(call, info, mode);
    }

    /** Removes the messages only after the client has been sent them, so that an aborted response loses none. */
    private ApiResponse consume(ApiRequest call, QueueDescriptor info, GetMode mode) {
        var fetched = new CompletableFuture<List<MessageView>>();
        var sent = new CompletableFuture<Boolean>();
        var settled = new CompletableFuture<Boolean>();
        ApiResponse.BodyWriter body = Objects.requireNonNull(messages(call, () -> {
            broker.get(call.actor(), info.virtualHost(), info.name(), count(call), mode, truncate(call),
                    views -> fetched.complete(views) ? sent : CompletableFuture.completedFuture(false))
                    .whenComplete((_, failure) -> {
                        settled.complete(true);
                        if (failure != null) {
                            fetched.completeExceptionally(failure);
                        }
                    });
            return fetched;
        }).stream());
        return ApiResponse.streamedJson(new ApiResponse.ConfirmedBody() {
            @Override
            public void writeTo(OutputStream out) throws IOException {
                body.writeTo(out);
            }

            /** If the removal fails now, the client has the messages and they are delivered again. */
            @Override
            public void onSent(boolean complete) {
                sent.complete(complete);
                settled.completeOnTimeout(false, SETTLE_TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
            }
        });
    }

    private ApiResponse browse(ApiRequest call) {
        QueueDescriptor info = find(call);
        return messages(call, () -> broker.browse(
                call.actor(), info.virtualHost(), info.name(), count(call), truncate(call)));
    }

    private static int count(ApiRequest call) {
        return (int) call.bodyNumber("count", 1, MAX_MESSAGES, 1);
    }

    private static int truncate(ApiRequest call) {
        return (int) call.bodyNumber("truncate", 0, MAX_BODY_BYTES, DEFAULT_BODY_BYTES);
    }

    /** Validates the request first, because {@code read} may remove the messages from their queue. */
    private ApiResponse messages(ApiRequest call, Supplier<CompletableFuture<List<MessageView>>> read) {
        boolean base64 = switch (call.text("encoding", "auto")) {
            case "auto" -> false;
            case "base64" -> true;
            default -> throw ApiException.badRequest("encoding is '" + call.text("encoding")
                    + "': expected auto or base64");
        };
        call.acquire(messageResponses, "too many concurrent requests for messages");
        List<MessageView> messages;
        try {
            messages = call.await(read.get());
        } catch (RuntimeException e) {
            messageResponses.release();
            throw e;
        }
        return ApiResponse.streamedJson(out -> {
            try {
                ApiJson.writeArray(out, messages, message -> MessageJsonCodec.json(message, base64));
            } finally {
                messageResponses.release();
            }
        });
    }

    private ApiResponse pause(ApiRequest call, boolean paused) {
        QueueDescriptor info = find(call);
        call.await(broker.pause(call.actor(), info.virtualHost(), info.name(), paused));
        return ApiResponse.of(204);
    }

    private ApiResponse move(ApiRequest call) {
        String queue = call.textOrNull("queue");
        String exchange = call.textOrNull("exchange");
        if ((queue == null) == (exchange == null)) {
            throw ApiException.badRequest("expected either queue, or exchange and routing_key, in the body");
        }
        return move(call, queue != null
                ? new MoveTarget.ToExchange("", queue)
                : new MoveTarget.ToExchange(
                        ExchangeHttpRoutes.resolveName(Objects.requireNonNull(exchange)),
                        call.routingKey()));
    }

    private ApiResponse move(ApiRequest call, MoveTarget to) {
        QueueDescriptor info = find(call);
        MessageMoveResult moved = call.await(broker.move(
                call.actor(), info.virtualHost(), info.name(),
                call.bodyNumber("count", 1, Long.MAX_VALUE, Long.MAX_VALUE),
                to));
        return ApiResponse.of(ApiJson.object()
                .put("moved", moved.messages())
                .put("remaining", moved.remaining())
                .put("stopped", moved.stopReason()));
    }
}
