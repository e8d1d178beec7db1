package io.sluicemq.benchmark;

import tools.jackson.databind.JsonNode;

/**
 * The result of one run against one broker. Confirm values are 0 without confirms.
 *
 * @param consumedPerSecond counts every delivery of a message
 * @param brokerCpuMicros user and system time per consumed message
 * @param p50Millis from the actual or scheduled publish to delivery
 * @param brokerRssBytes peak resident set size
 * @param backlogPeak peak number of outstanding deliveries
 * @param clientCpuMicros the load generator's CPU time per consumed message
 * @param problem the reason the run failed; null on success
 */
record BenchmarkMeasurement(
        double publishedPerSecond,
        double confirmedPerSecond,
        double consumedPerSecond,
        double brokerCpuMicros,
        double p50Millis,
        double p99Millis,
        double confirmP99Millis,
        double brokerRssBytes,
        double backlogPeak,
        double clientCpuMicros,
        String problem) {

    static BenchmarkMeasurement failed(String problem) {
        return new BenchmarkMeasurement(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, problem);
    }

    /** Reads the load tool's JSON. */
    static BenchmarkMeasurement of(JsonNode result) {
        JsonNode problem = result.path("problem");
        return new BenchmarkMeasurement(
                result.path("publishedPerSecond").asDouble(),
                result.path("confirmedPerSecond").asDouble(),
                result.path("consumedPerSecond").asDouble(),
                result.path("brokerCpuMicrosPerMessage").asDouble(),
                result.path("latency").path("p50Millis").asDouble(),
                result.path("latency").path("p99Millis").asDouble(),
                result.path("confirmLatency").path("p99Millis").asDouble(),
                result.path("brokerRssBytes").asDouble(),
                result.path("backlogPeak").asDouble(),
                result.path("clientCpuMicrosPerMessage").asDouble(),
                problem.isString() ? problem.asString() : null);
    }
}
