package io.sluicemq.management.http;

import io.sluicemq.api.Authenticator.Peer;
import io.sluicemq.api.operate.Login;
import io.sluicemq.api.operate.Operations;
import io.sluicemq.api.operate.Refused;
import io.sluicemq.api.operate.ServerOperations;
import io.sluicemq.api.users.Role;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Routes, authenticates and authorizes API requests, independently of the transport. Thread-safe; may block. */
public final class HttpApi {

    private static final Logger LOG = LoggerFactory.getLogger(HttpApi.class);
    private static final Duration LOGIN_KNOWN_FOR = Duration.ofSeconds(30);

    private final Router router;
    private final Logins logins;
    private final Duration limit;
    private final Supplier<List<String>> virtualHosts;
    private final LogLimit failures = new LogLimit(TimeUnit.SECONDS.toNanos(10), 10);

    /** @param limit the response timeout */
    public HttpApi(Operations broker, ServerOperations server, List<Route> more, Duration limit) {
        this.limit = limit;
        this.virtualHosts = () -> broker.virtualHosts();
        this.logins = new Logins(server, LOGIN_KNOWN_FOR, limit);
        Survey survey = new Survey(broker);
        List<Route> routes = new ArrayList<>();
        routes.addAll(new BrokerRoutes(broker, server).routes());
        routes.addAll(new UserRoutes(broker, server.users(), logins::forget).routes());
        routes.addAll(new LimitRoutes(broker, server).routes());
        routes.addAll(new QueueRoutes(broker, survey, server.nodeName()).routes());
        routes.addAll(new ExchangeRoutes(broker).routes());
        routes.addAll(new BindingRoutes(broker).routes());
        routes.addAll(new ConnectionRoutes(broker, survey, server.nodeName()).routes());
        routes.addAll(new FlowRoutes(broker, survey, server).routes());
        routes.addAll(new FlowMapRoutes(broker, survey).routes());
        routes.addAll(more);
        routes.add(OpenApi.route(server.version(), () -> router().routes()));
        this.router = new Router(routes);
    }

    private Router router() {
        return router;
    }

    public List<Route> routes() {
        return router.routes();
    }

    /** Invalidates cached logins. */
    public void usersChanged() {
        logins.forget();
    }

    /** A request body, which is read only after authorization. */
    public interface Body {

        Body NONE = () -> new byte[0];

        /**
         * Reads the body; may be called once.
         *
         * @throws ApiError if the body is too large or the memory budget is exhausted
         */
        byte[] read();
    }

    /**
     * An incoming request whose body may not have arrived yet.
     *
     * @param query the first value of each parameter, decoded
     * @param headers the first value of each header, keyed by lower-case name
     */
    public record Request(
            String method, String rawPath, Map<String, String> query, Map<String, String> headers, Body body,
            Peer peer) {}

    /** Commonly guessed health check paths, which get a hint instead of a 401. */
    private static final Set<String> HEALTH = Set.of("/health", "/health/");

    /** Handles a request, converting exceptions to error responses. */
    public Answer answer(Request request) {
        try {
            return found(request);
        } catch (Router.MethodNotAllowed e) {
            return e.answer();
        } catch (ApiError e) {
            return answer(e);
        } catch (Refused e) {
            return answer(ApiError.of(e.error()));
        } catch (RuntimeException e) {
            long times = failures.take(System.nanoTime());
            if (times > 0) {
                LogEvent.REQUEST_FAILED.log(LOG, "Internal error in HTTP request {} {}{}", request.method(),
                        printable(request.rawPath()),
                        times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)", e);
            }
            return Answer.error(500, "internal_error", "internal error; see the broker log");
        }
    }

    private static Answer answer(ApiError error) {
        Answer answer = error.answer();
        return error.status() == 401 ? answer.with("WWW-Authenticate", "Basic realm=\"SluiceMQ\"") : answer;
    }

    private Answer found(Request request) {
        Router.Match match;
        try {
            match = router.find(request.method(), request.rawPath());
        } catch (ApiError | Router.MethodNotAllowed e) {
            if (HEALTH.contains(request.rawPath())) {
                throw ApiError.notFound("health checks are at /health/live and /health/ready");
            }
            // Do not reveal to unauthenticated clients which paths exist.
            logins.of(request.headers().get("authorization"), request.peer());
            throw e;
        }
        Route route = match.route();
        Login login = null;
        if (!route.isOpen()) {
            login = logins.of(request.headers().get("authorization"), request.peer());
            if (!login.may(route.role())) {
                throw ApiError.forbidden(lacking(login.user().name(), route.role()));
            }
        }
        SameOrigin.check(request);
        // Never buffer the body of an unauthenticated request.
        Body body = login == null ? Body.NONE : request.body();
        return route.handler().handle(new Call(
                route, match.path(), request.query(), request.headers(), body.read(), login,
                request.peer().address(), virtualHosts, limit));
    }

    private static String lacking(String user, Role role) {
        return "user '" + user + "' needs the role " + role.word() + "; an administrator can run"
                + " 'sluicemq user alter " + user + " --role " + role.word() + "'";
    }

    private static String printable(String path) {
        String shown = path.length() > 200 ? path.substring(0, 200) + "…" : path;
        return shown.replaceAll("[^\\x20-\\x7e…]", "?");
    }
}
