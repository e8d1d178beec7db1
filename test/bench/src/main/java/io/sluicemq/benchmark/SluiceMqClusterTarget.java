package io.sluicemq.benchmark;

import java.nio.file.Path;
import java.util.Optional;

/** Three SluiceMQ nodes from this checkout, with default settings. Clients connect to the leader. */
final class SluiceMqClusterTarget implements BenchmarkTarget {
    static final String NAME = "sluicemq-cluster";

    private final SluiceMqTarget single;

    SluiceMqClusterTarget(Path checkout) {
        this.single = new SluiceMqTarget(checkout);
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public String details() {
        return single.details() + ", 3 nodes";
    }

    @Override
    public Optional<String> skipReason(BenchmarkScenario scenario) {
        return scenario.isTls() ? Optional.of("TLS is not configured") : Optional.empty();
    }

    @Override
    public void prepare(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException {
        single.prepare(sandbox);
    }

    @Override
    public Instance start(ProcessSandbox sandbox, BenchmarkScenario scenario)
            throws BenchmarkTargetException, InterruptedException {
        var cluster = new BenchmarkCluster(sandbox, single.launcher());
        return new Instance(cluster.port(cluster.awaitLeader()), cluster.pids());
    }
}
