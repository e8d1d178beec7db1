package io.sluicemq.management.http;

import io.sluicemq.api.admin.AdminLogin;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.http.administration.ClusterHttpRoutes;
import io.sluicemq.management.http.flow.BridgeHttpRoutes;
import io.sluicemq.management.http.flow.FlowControlHttpRoutes;
import io.sluicemq.management.http.flow.HistoryHttpRoutes;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import tools.jackson.databind.node.ObjectNode;

/**
 * Serves {@link AdminSocket} commands with the HTTP API's handlers; no HTTP server is needed. Requests run as an
 * administrator, because file permissions restrict access to the socket.
 *
 * <pre>
 * {"command": "why", …}          GET /api/why; the other fields are query parameters
 * {"command": "episodes", …}     GET /api/why/history
 * {"command": "addresses", …}    GET /api/addresses, always paginated
 * {"command": "links", …}        GET /api/links, always paginated
 * {"command": "release", …}      releases the in-doubt messages of the link "name"
 * {"command": "cluster", …}      the "action" under /api/cluster, with an optional "node"
 * {"command": "reload"}          POST /api/reload, or "problems" if the file is invalid
 * {"command": "users"}           reloads the users file: the number of "users", or "problems"
 * </pre>
 */
public final class AdminSocketHandler implements AdminSocket.Handler {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final AdminLogin login = new AdminLogin(
            UserPrincipal.named("local user", UserAccess.ALL), Optional.of(AdminRole.ADMINISTRATOR));
    private final BrokerAdmin broker;
    private final FlowControlHttpRoutes routes;
    private final BridgeHttpRoutes links;
    private final ClusterHttpRoutes cluster;
    private final HistoryHttpRoutes history;
    private final IntSupplier reloadUsers;

    /** @param reloadUsers returns the user count, or throws IllegalArgumentException with one line per problem */
    public AdminSocketHandler(BrokerAdmin broker, ServerAdmin server, IntSupplier reloadUsers) {
        this.broker = broker;
        this.routes = new FlowControlHttpRoutes(broker, new BrokerSnapshotCache(broker), server);
        this.links = new BridgeHttpRoutes(broker, server);
        this.cluster = new ClusterHttpRoutes(server);
        this.history = new HistoryHttpRoutes(broker, server);
        this.reloadUsers = reloadUsers;
    }

    @Override
    public CompletableFuture<ObjectNode> handle(ObjectNode request) {
        String command = request.path("command").asString("");
        return switch (command) {
            case "why" -> query(call -> routes.why(call, false), request);
            case "episodes" -> query(history::episodes, request);
            case "addresses" -> query(routes::addresses, request);
            case "links" -> query(links::all, request);
            case "release" -> query(links::releaseByName, request);
            case "cluster" -> query(cluster::command, request);
            case "reload" -> reload(() -> call(routes::reload, request));
            case "users" -> reload(() -> ApiJson.object().put("users", reloadUsers.getAsInt()));
            default -> throw new IllegalArgumentException(
                    "unknown command '" + command
                            + "': expected one of why, addresses, links, release, reload, users, cluster, episodes");
        };
    }

    /** Queries wait for the event loops, which must not delay the socket's other clients. */
    private CompletableFuture<ObjectNode> query(HttpRoute.Handler handler, ObjectNode request) {
        return CompletableFuture.supplyAsync(() -> call(handler, request), Thread::startVirtualThread);
    }

    /** Reloads run on the socket thread, so closing the socket waits for them. */
    private static CompletableFuture<ObjectNode> reload(Supplier<ObjectNode> action) {
        try {
            return CompletableFuture.completedFuture(action.get());
        } catch (IllegalArgumentException e) {
            return problems(e);
        } catch (ApiException e) {
            return e.status() == 400 ? problems(e) : CompletableFuture.failedFuture(e);
        } catch (UserChangeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static CompletableFuture<ObjectNode> problems(RuntimeException error) {
        ObjectNode response = ApiJson.object();
        error.getMessage().lines().forEach(response.putArray("problems")::add);
        return CompletableFuture.completedFuture(response);
    }

    private ObjectNode call(HttpRoute.Handler handler, ObjectNode request) {
        Map<String, String> query = new HashMap<>(Map.of("page", "1"));
        request.forEachEntry((name, value) -> query.put(name, value.asString("")));
        ApiRequest call = new ApiRequest(
                Map.of(), query, Map.of(), new byte[0], login, "admin socket", broker::virtualHosts, TIMEOUT);
        return ApiJson.read(handler.handle(call).body());
    }
}
