package io.sluicemq.protocol.amqp10.management;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.api.value.Array;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.api.value.UnsignedLong;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.PercentEncoding;
import io.sluicemq.protocol.amqp10.message.ManagementRequest;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs one management request with the client's own permissions. Paths and status codes are those of RabbitMQ 4. */
@LoopOwned
public final class ManagementOperation {

    /** The status of a request for which the user lacks a permission. */
    public static final int UNAUTHORIZED = 401;

    private static final String RESERVED_PREFIX = "amq.";

    /** An HTTP status code and a portable value, which is the explanation for an error. */
    public record Response(int status, @Nullable Object body) {}

    private final BrokerSession session;
    private final String node;
    private final Consumer<Response> done;

    private ManagementOperation(BrokerSession session, String node, Consumer<Response> done) {
        this.session = session;
        this.node = node;
        this.done = done;
    }

    /** Calls {@code done} once, possibly before returning. {@code node} is reported as each queue's leader. */
    public static void run(BrokerSession session, String node, ManagementRequest request, Consumer<Response> done) {
        try {
            new ManagementOperation(session, node, done).dispatch(request);
        } catch (IllegalArgumentException e) {
            done.accept(new Response(400, e.getMessage()));
        }
    }

    private void dispatch(ManagementRequest request) {
        String[] target = request.target().split("\\?", 2);
        String query = target.length == 2 ? target[1] : "";
        String[] path = target[0].split("/", 4);
        String id = "";
        if (path.length > 2) {
            id = path[2];
            path[2] = "*";
        }
        switch (request.method() + " " + String.join("/", path)) {
            case "GET /queues/*" -> session.topology().findQueue(name(id), then(status -> describe(200, status)));
            case "PUT /queues/*" -> declareQueue(name(id), ManagementFields.ofBody(request.body()));
            case "DELETE /queues/*" -> session.topology().deleteQueue(name(id), false, false,
                    orIfMissing(count -> counted(count == null ? 0 : count)));
            case "DELETE /queues/*/messages" -> session.topology().purgeQueue(name(id), then(this::counted));
            case "PUT /exchanges/*" -> declareExchange(name(id), ManagementFields.ofBody(request.body()));
            case "DELETE /exchanges/*" ->
                session.topology().deleteExchange(name(id), false, orIfMissing(_ -> noContent()));
            case "POST /bindings" -> session.topology().bind(
                    ManagementFields.ofBody(request.body())
                            .binding("source", "destination_queue", "destination_exchange", "binding_key"),
                    Callback.then(this::noContent, this::fail));
            case "GET /bindings" -> session.topology().findBindings(
                    binding(ManagementFields.ofPairs(query, "&")),
                    then(found -> respond(200, found.stream().map(ManagementOperation::toMap).toList())));
            case "DELETE /bindings/*" -> unbind(ManagementFields.ofPairs(id, ";"));
            default -> respond(400, "unsupported request: " + request.method() + " " + request.target());
        }
    }

    private static String name(String segment) {
        String name = ManagementFields.decode(segment);
        if (name.isEmpty() || name.contains("\n") || name.contains("\r")) {
            throw new IllegalArgumentException("a name must not be empty or contain a line break");
        }
        return name;
    }

    // ---- queues and exchanges

    private void declareQueue(String name, ManagementFields body) {
        QueueSpec spec = new QueueSpec(
                name, body.flag("durable", true), body.flag("exclusive", false), body.flag("auto_delete", false),
                body.arguments());
        session.topology().describeQueue(name, orIfMissing(existing -> {
            if (existing != null || !rejectIfReserved(name)) {
                session.topology().declareQueue(spec, then(status -> describe(existing == null ? 201 : 200, status)));
            }
        }));
    }

    private void describe(int code, QueueStatus status) {
        session.topology().describeQueue(status.name(), then(spec -> {
            Map<String, @Nullable Object> arguments = new LinkedHashMap<>(spec.arguments());
            arguments.values().removeIf(value -> value == null); // the Java client rejects null values
            arguments.putIfAbsent("x-queue-type", "classic");
            respond(code, Map.ofEntries(
                    Map.entry("name", status.name()),
                    Map.entry("vhost", session.virtualHost()),
                    Map.entry("durable", spec.durable()),
                    Map.entry("exclusive", spec.exclusive()),
                    Map.entry("auto_delete", spec.autoDelete()),
                    Map.entry("type", String.valueOf(arguments.get("x-queue-type"))),
                    Map.entry("arguments", FieldValueConverter.toPortable(arguments)),
                    Map.entry("leader", node),
                    Map.entry("replicas", new Array(List.of(node))),
                    Map.entry("message_count", new UnsignedLong(status.readyMessages())),
                    Map.entry("consumer_count", new UnsignedInteger.OfInt(status.consumers()))));
        }));
    }

    private void declareExchange(String name, ManagementFields body) {
        ExchangeSpec spec = new ExchangeSpec(
                name, body.text("type", "direct"), body.flag("durable", true), body.flag("auto_delete", false),
                body.flag("internal", false), body.arguments());
        session.topology().describeExchange(name, orIfMissing(existing -> {
            if (existing != null || !rejectIfReserved(name)) {
                session.topology().declareExchange(spec, Callback.then(this::noContent, this::fail));
            }
        }));
    }

    private boolean rejectIfReserved(String name) {
        boolean reserved = name.startsWith(RESERVED_PREFIX);
        if (reserved) {
            respond(403, "the name '" + name + "' starts with the reserved prefix '" + RESERVED_PREFIX + "'");
        }
        return reserved;
    }

    // ---- bindings

    private static BindingSpec binding(ManagementFields pairs) {
        return pairs.binding("src", "dstq", "dste", "key");
    }

    private void unbind(ManagementFields pairs) {
        String hash = pairs.text("args", "");
        session.topology().findBindings(binding(pairs), then(found -> found.stream()
                .filter(each -> argumentsHash(each).equals(hash))
                .findFirst()
                .ifPresentOrElse(each -> session.topology().unbind(each, Callback.then(this::noContent, this::fail)),
                        this::noContent)));
    }

    private static Map<String, Object> toMap(BindingSpec binding) {
        String location = "/bindings/src=" + PercentEncoding.encode(binding.source())
                + (binding.toExchange() ? ";dste=" : ";dstq=") + PercentEncoding.encode(binding.destination())
                + ";key=" + PercentEncoding.encode(binding.routingKey()) + ";args=" + argumentsHash(binding);
        return Map.of(
                "source", binding.source(),
                binding.toExchange() ? "destination_exchange" : "destination_queue", binding.destination(),
                "binding_key", binding.routingKey(),
                "arguments", FieldValueConverter.toPortable(binding.arguments()),
                "location", location);
    }

    /** Distinguishes bindings with the same key. The hash code separates values that print alike, such as 1 and "1". */
    private static String argumentsHash(BindingSpec binding) {
        Map<String, @Nullable Object> arguments = binding.arguments();
        byte[] text = (arguments.hashCode() + ":" + arguments).getBytes(StandardCharsets.UTF_8);
        return arguments.isEmpty() ? "" : UUID.nameUUIDFromBytes(text).toString();
    }

    // ---- responses

    private <T extends @Nullable Object> Callback<T> then(Consumer<T> next) {
        return Callback.of(next, this::fail);
    }

    /** Passes null to {@code next} if the resource does not exist. */
    private <T extends @Nullable Object> Callback<T> orIfMissing(Consumer<@Nullable T> next) {
        return Callback.of(next::accept, error -> {
            if (error instanceof BrokerError.NotFound) {
                next.accept(null);
            } else {
                fail(error);
            }
        });
    }

    private void fail(BrokerError error) {
        int status = switch (error) {
            case BrokerError.AccessRefused _ -> UNAUTHORIZED;
            case BrokerError.NotAllowed _,BrokerError.LimitReached _ -> 403;
            case BrokerError.NotFound _ -> 404;
            case BrokerError.Inequivalent _,BrokerError.InvalidArgument _ -> 409;
            case BrokerError.Unavailable _,BrokerError.Overloaded _ -> 503;
            default -> 400;
        };
        respond(status, Amqp10Error.of(error).description());
    }

    private void counted(long messages) {
        respond(200, Map.of("message_count", new UnsignedLong(messages)));
    }

    private void noContent() {
        respond(204, null);
    }

    private void respond(int status, @Nullable Object body) {
        done.accept(new Response(status, body));
    }
}
