package io.sluicemq.management.metrics;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.StorageWarning;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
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

/**
 * The unauthenticated probes under {@code /health}. Handlers may block.
 *
 * @param timeout an event loop that does not respond within this time is reported as stuck
 */
public record HealthHttpRoutes(BrokerAdmin broker, ServerAdmin server, Duration timeout) {

    static final Set<NotReadyReason> ALARMS = Set.of(NotReadyReason.MEMORY_ALARM, NotReadyReason.JOURNAL_FULL);

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.open("/health/live", "200 if all event loops respond in time, else 503", this::live),
                HttpRoute.open(
                        "/health/ready",
                        "200 if the broker serves clients, also during an alarm, else 503 with the reasons",
                        this::ready),
                HttpRoute.open("/health/leader", "200 on the cluster's leader or a single broker, else 503",
                        this::leader),
                HttpRoute.open(
                        "/health/storage", "200 unless journal data is corrupt or unreadable, else 503",
                        this::storage),
                HttpRoute.open("/health/identity", "200 unless an identity provider is unavailable, else 503",
                        this::identity));
    }

    private ApiResponse live(ApiRequest call) {
        boolean responsive = await(() -> broker.pingLoops().thenApply(nothing -> true), true).isPresent();
        return responsive
                ? ApiResponse.of(ApiJson.object().put("status", "live"))
                : unavailable("stuck", EnumSet.of(NotReadyReason.LOOPS_STUCK));
    }

    /** Returns why this node accepts no messages, or only those of some producers; empty if it accepts all. */
    Set<NotReadyReason> notReadyReasons() {
        Set<NotReadyReason> causes = EnumSet.noneOf(NotReadyReason.class);
        causes.addAll(server.notReadyReasons());
        if (!causes.contains(NotReadyReason.STOPPING)) {
            Optional<Optional<ResourceAlarmView>> alarm =
                    await(() -> broker.pingLoops().thenCompose(nothing -> broker.resourceAlarm()), Optional.empty());
            if (alarm.isEmpty()) {
                causes.add(NotReadyReason.LOOPS_STUCK);
            } else if (causes.isEmpty() && alarm.get().isPresent()) {
                causes.add(alarm.get().get().memory() ? NotReadyReason.MEMORY_ALARM : NotReadyReason.JOURNAL_FULL);
            }
        }
        return causes;
    }

    private ApiResponse ready(ApiRequest call) {
        // Only consumers can end an alarm, so a load balancer must keep sending them here.
        Set<NotReadyReason> causes = notReadyReasons();
        if (!ALARMS.containsAll(causes)) {
            return unavailable("not ready", causes);
        }
        ObjectNode json = withProviderWarnings(withWarnings("ready", server.storageWarnings()));
        causes.forEach(each -> json.withArrayProperty("warnings").add(reason(each, each.description())));
        return ApiResponse.of(json);
    }

    private ApiResponse leader(ApiRequest call) {
        boolean serving = !server.notReadyReasons().contains(NotReadyReason.STOPPING)
                && await(() -> broker.pingLoops().thenApply(nothing -> true), false).orElse(false);
        return serving
                ? ApiResponse.of(ApiJson.object().put("status", "leader"))
                : unavailable("not leader", EnumSet.of(NotReadyReason.NOT_LEADER));
    }

    private ApiResponse storage(ApiRequest call) {
        List<StorageWarning> warnings = server.storageWarnings();
        return warnings.isEmpty()
                ? ApiResponse.of(withWarnings("ok", warnings))
                : ApiResponse.of(503, withWarnings("degraded", warnings));
    }

    private ApiResponse identity(ApiRequest call) {
        ObjectNode json = withProviderWarnings(ApiJson.object().put("status", "ok"));
        return json.has("warnings") ? ApiResponse.of(503, json.put("status", "degraded")) : ApiResponse.of(json);
    }

    private ObjectNode withProviderWarnings(ObjectNode json) {
        server.identityProviders().stream().filter(provider -> !provider.up()).forEach(
                provider -> json.withArrayProperty("warnings").addObject()
                        .put("reason", provider.name() + "-unavailable")
                        .put("text", "identity provider " + provider.name() + " is unavailable; see the broker log"));
        return json;
    }

    private static ObjectNode withWarnings(String status, List<StorageWarning> warnings) {
        ObjectNode json = ApiJson.object().put("status", status);
        warnings.forEach(each -> json.withArrayProperty("warnings").add(reason(each, each.description())));
        return json;
    }

    private static ObjectNode reason(Enum<?> reason, String text) {
        return ApiJson.object()
                .put("reason", reason.name().toLowerCase(Locale.ROOT).replace('_', '-'))
                .put("text", text);
    }

    private static ApiResponse unavailable(String status, Set<NotReadyReason> causes) {
        ObjectNode json = ApiJson.object().put("status", status);
        var reasons = json.putArray("reasons");
        for (NotReadyReason each : causes) {
            reasons.add(reason(each, each.description()));
        }
        return ApiResponse.of(503, json);
    }

    /**
     * Returns the result, or empty on timeout or if the event loops have stopped.
     *
     * @param withoutEngine the result on a cluster node that does not lead
     */
    private <T> Optional<T> await(Supplier<CompletableFuture<T>> query, T withoutEngine) {
        try {
            return Optional.of(query.get().get(timeout.toNanos(), TimeUnit.NANOSECONDS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        } catch (ClusterUnavailableException e) {
            return Optional.of(withoutEngine);
        } catch (TimeoutException | ExecutionException | RejectedExecutionException e) {
            return e.getCause() instanceof ClusterUnavailableException ? Optional.of(withoutEngine) : Optional.empty();
        }
    }
}
