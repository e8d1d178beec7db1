package io.sluicemq.management.http;

import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiResponse;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import tools.jackson.databind.node.ObjectNode;

/**
 * Forwards a follower's HTTP requests and admin socket commands to the cluster's leader, and serves those of other
 * nodes. Requests about the node itself, and all requests while no leader is known, are handled locally. Thread-safe.
 */
public final class LeaderForwarder {

    private static final int HTTP = 1;
    private static final int COMMAND = 2;

    /** Longer than the leader's own timeout, whose error is more specific. */
    private static final Duration TIMEOUT = Duration.ofSeconds(35);

    private static final Pattern LOCAL_PATH = Pattern.compile(
            "/api/(cluster|reload|health(?!/checks/alarms)|healthchecks)(/.*)?");
    private static final Pattern LOCAL_COMMAND = Pattern.compile("cluster.*|reload|users");

    /** Delivers a request, at most once, to {@link #serve} on the leader. */
    public interface LeaderCall {
        byte[] call(byte[] request, Duration timeout) throws IOException;
    }

    private record LocalHandlers(Supplier<HttpApi> http, AdminSocket.Handler commands) {}

    private final BooleanSupplier follower;
    private final LeaderCall leader;
    private volatile LocalHandlers local;

    /** @param follower whether another node is known to lead */
    public LeaderForwarder(BooleanSupplier follower, LeaderCall leader) {
        this.follower = follower;
        this.leader = leader;
    }

    /** Sets this node's handlers, and returns an admin socket handler that forwards when necessary. */
    public AdminSocket.Handler start(Supplier<HttpApi> http, AdminSocket.Handler commands) {
        local = new LocalHandlers(http, commands);
        return request -> follower.getAsBoolean()
                && !LOCAL_COMMAND.matcher(request.path("command").asString("")).matches()
                        ? CompletableFuture.supplyAsync(() -> forwardCommand(request), Thread::startVirtualThread)
                        : commands.handle(request);
    }

    boolean forwards(String path) {
        return follower.getAsBoolean() && path.startsWith("/api/") && !LOCAL_PATH.matcher(path).matches();
    }

    ApiResponse forward(HttpApi.Request request) {
        return call(HTTP, out -> ForwardedHttpCodec.writeRequest(new DataOutputStream(out), request));
    }

    /** Runs an admin socket command on the leader. Blocks. */
    public ObjectNode forwardCommand(ObjectNode request) {
        ApiResponse response = call(COMMAND, out -> out.write(ApiJson.bytes(request)));
        ObjectNode json = ApiJson.read(response.body());
        if (response.status() == 503) {
            throw new ClusterUnavailableException(json.path("reason").asString(), null);
        }
        if (response.status() != 200) {
            throw new IllegalStateException(json.path("reason").asString());
        }
        return json;
    }

    private ApiResponse call(int kind, ApiResponse.BodyWriter request) {
        try {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            out.write(kind);
            request.writeTo(out);
            return ForwardedHttpCodec.decode(leader.call(out.toByteArray(), TIMEOUT));
        } catch (IOException e) {
            throw new ClusterUnavailableException(
                    "no response from the leader (" + e.getMessage() + "); the outcome of the operation is unknown", e);
        }
    }

    /** Serves another node's request, and never forwards it again. Blocks. */
    public byte[] serve(byte[] request) throws IOException {
        if (local == null) {
            return ForwardedHttpCodec.encode(ApiResponse.error(503, "unavailable", "the leader is starting"));
        }
        ByteArrayInputStream in = new ByteArrayInputStream(request);
        return ForwardedHttpCodec.encode(switch (in.read()) {
            case HTTP -> local.http().get().respondLocally(ForwardedHttpCodec.readRequest(in));
            case COMMAND -> serveCommand(ApiJson.read(in.readAllBytes()));
            default -> throw new IOException("unknown type of forwarded request");
        });
    }

    private ApiResponse serveCommand(ObjectNode request) {
        try {
            return ApiResponse.of(CompletableFuture.completedFuture(request)
                    .thenCompose(local.commands()::handle)
                    .join());
        } catch (CompletionException e) {
            int status = e.getCause() instanceof ClusterUnavailableException ? 503 : 400;
            return ApiResponse.error(status, "failed",
                    Objects.requireNonNullElse(e.getCause().getMessage(), e.getMessage()));
        }
    }
}
