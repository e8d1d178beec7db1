package io.sluicemq.management.metrics;

import static io.sluicemq.management.metrics.MetricDefinition.gauge;

import io.sluicemq.api.admin.ServerMetricsSnapshot.PolicyMetrics;
import java.util.List;
import java.util.function.ToIntFunction;

/** Defines the metrics of the limits on policies. One series covers all virtual hosts, of which there can be 4,096. */
final class StoredPolicyMetrics {

    static final List<MetricDefinition> ALL = List.of(
            gauge("sluicemq_stored_policies_max",
                    "Stored policies of the virtual host that has the most, at most 1,024.",
                    max(PolicyMetrics::count)),
            gauge("sluicemq_stored_policy_characters_max",
                    "Text in the stored policies of the virtual host that has the most, at most 262,144 characters.",
                    max(PolicyMetrics::characters)));

    private StoredPolicyMetrics() {}

    private static MetricDefinition.Source max(ToIntFunction<PolicyMetrics> value) {
        return (data, points) -> points.add(data.server().policies().stream().mapToInt(value).max().orElse(0));
    }
}
