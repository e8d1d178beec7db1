package io.sluicemq.management.metrics;

import io.sluicemq.api.operate.Operations;
import io.sluicemq.api.operate.ServerOperations;
import io.sluicemq.api.users.Role;
import io.sluicemq.management.http.Answer;
import io.sluicemq.management.http.ApiError;
import io.sluicemq.management.http.Call;
import io.sluicemq.management.http.Route;
import java.util.List;

/** The {@code /metrics} endpoint. The handler is thread-safe and may block. */
public final class MetricsRoutes implements AutoCloseable {

    private final Operations broker;
    private final MetricsOptions options;
    private final Gatherer gatherer;
    private final JvmMetrics jvm = new JvmMetrics();

    public MetricsRoutes(Operations broker, ServerOperations server, MetricsOptions options) {
        this.broker = broker;
        this.options = options;
        this.gatherer = new Gatherer(broker, server, options);
    }

    public List<Route> routes() {
        String summary = "Metrics in the Prometheus or OpenMetrics text format, depending on the Accept header";
        return List.of(options.open()
                ? Route.open("/metrics", summary, this::metrics)
                : Route.get("/metrics", Role.MONITOR, summary, this::metrics));
    }

    private Answer metrics(Call call) {
        if (!options.open() && !broker.virtualHosts().stream().allMatch(call.login().user()::mayUse)) {
            throw ApiError.forbidden("metrics require access to all virtual hosts, which user '"
                    + call.login().user().name() + "' does not have");
        }
        Exposition format = Exposition.accepted(call.header("accept"));
        Gathered gathered = call.await(gatherer.gather());
        return Answer.of(format.contentType(), format.bytes(gathered, jvm.scrape()));
    }

    @Override
    public void close() {
        jvm.close();
    }
}
