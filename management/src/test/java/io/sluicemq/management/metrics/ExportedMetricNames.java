package io.sluicemq.management.metrics;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.SummarySnapshot;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import org.awaitility.Awaitility;

/** The metric names available to Prometheus queries. */
final class ExportedMetricNames {

    private ExportedMetricNames() {}

    static Set<String> ofBroker() {
        Set<String> names = new TreeSet<>();
        for (MetricDefinition metric : BrokerMetrics.ALL) {
            names.add(metric.name());
            if (metric.type() == MetricDefinition.Type.HISTOGRAM) {
                names.add(metric.name() + "_bucket");
                names.add(metric.name() + "_sum");
                names.add(metric.name() + "_count");
            }
        }
        return names;
    }

    /** Returns the JVM metric names that exist after one garbage collection. */
    static Set<String> ofJvm() {
        try (JvmMetrics jvm = new JvmMetrics()) {
            jvm.scrape();
            System.gc();
            return Awaitility.await()
                    .atMost(Duration.ofSeconds(30))
                    .until(() -> names(jvm), names -> names.contains("jvm_gc_pause_seconds_sum"));
        }
    }

    private static Set<String> names(JvmMetrics jvm) {
        Set<String> names = new TreeSet<>();
        for (MetricSnapshot each : jvm.scrape()) {
            String name = each.getMetadata().getPrometheusName();
            names.add(each instanceof CounterSnapshot ? name + "_total" : name);
            if (each instanceof SummarySnapshot || each instanceof HistogramSnapshot) {
                names.add(name + "_sum");
                names.add(name + "_count");
            }
        }
        return names;
    }
}
