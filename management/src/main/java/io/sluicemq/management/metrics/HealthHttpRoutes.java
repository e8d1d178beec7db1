package io.sluicemq.management.metrics;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.management.http.ApiJson;
import io.sluicemq.management.http.ApiRequest;
import io.sluicemq.management.http.ApiResponse;
import io.sluicemq.management.http.HttpRoute;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import tools.jackson.databind.node.ObjectNode;

/** The unauthenticated {@code /health/live} and {@code /health/ready} probes. Handlers may block. */
public final class HealthHttpRoutes {

    private final BrokerAdmin broker;
    private final ServerAdmin server;
    private final Duration timeout;

    /** Creates the probes. An event loop that does not respond within {@code timeout} is reported as stuck. */
    public HealthHttpRoutes(BrokerAdmin broker, ServerAdmin server, Duration timeout) {
        this.broker = broker;
        this.server = server;
        this.timeout = timeout;
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.open("/health/live", "200 if all event loops respond in time, else 503", this::live),
                HttpRoute.open(
                        "/health/ready",
                        "200 if the broker accepts messages, else 503 with the reasons", this::ready));
    }

    private ApiResponse live(ApiRequest call) {
        boolean responsive = await(() -> broker.pingLoops().thenApply(nothing -> true)).isPresent();
        return responsive
                ? ApiResponse.of(ApiJson.object().put("status", "live"))
                : unavailable("stuck", EnumSet.of(NotReadyReason.LOOPS_STUCK));
    }

    private ApiResponse ready(ApiRequest call) {
        Set<NotReadyReason> causes = EnumSet.noneOf(NotReadyReason.class);
        causes.addAll(server.notReadyReasons());
        if (!causes.contains(NotReadyReason.STOPPING)) {
            Optional<Optional<ResourceAlarmView>> alarm =
                    await(() -> broker.pingLoops().thenCompose(nothing -> broker.resourceAlarm()));
            if (alarm.isEmpty()) {
                causes.add(NotReadyReason.LOOPS_STUCK);
            } else if (alarm.get().isPresent() && causes.isEmpty()) {
                causes.add(NotReadyReason.MEMORY_SHORTAGE);
            }
        }
        return causes.isEmpty()
                ? ApiResponse.of(ApiJson.object().put("status", "ready"))
                : unavailable("not ready", causes);
    }

    private static ApiResponse unavailable(String status, Set<NotReadyReason> causes) {
        ObjectNode json = ApiJson.object().put("status", status);
        var reasons = json.putArray("reasons");
        for (NotReadyReason each : causes) {
            reasons.addObject()
                    .put("reason", each.name().toLowerCase(Locale.ROOT).replace('_', '-'))
                    .put("text", each.description());
        }
        return ApiResponse.of(503, json);
    }

    /** Returns the result, or empty on timeout or if the event loops have stopped. */
    private <T> Optional<T> await(Supplier<CompletableFuture<T>> query) {
        try {
            return Optional.of(query.get().get(timeout.toNanos(), TimeUnit.NANOSECONDS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        } catch (TimeoutException | ExecutionException | RejectedExecutionException e) {
            return Optional.empty();
        }
    }
}
