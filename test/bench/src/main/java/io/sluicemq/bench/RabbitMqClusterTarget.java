package io.sluicemq.bench;

import io.sluicemq.cli.bench.BenchmarkProtocol;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Three RabbitMQ 4.2 nodes from conda-forge. Clients connect to the node that leads their quorum queues. */
final class RabbitMqClusterTarget implements BenchmarkTarget {
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Path prefix = BrokerDistribution.cache().resolve("rabbitmq-4.2");

    @Override
    public String name() {
        return "rabbitmq-cluster";
    }

    @Override
    public String details() {
        return "4.2 from conda-forge, three nodes, quorum queues, defaults, no plugins";
    }

    @Override
    public Optional<String> skipReason(BenchmarkScenario scenario) {
        return scenario.isPersistent() && scenario.protocol() == BenchmarkProtocol.AMQP091
                ? Optional.empty()
                : Optional.of("only the persistent AMQP 0-9-1 scenarios can declare quorum queues");
    }

    @Override
    public void prepare(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException {
        if (!Files.exists(prefix)) {
            List<String> install = List.of(
                    "micromamba", "create", "-y", "-q", "-p", prefix.toString(), "-c", "conda-forge",
                    "rabbitmq-server=4.2");
            sandbox.run("micromamba", sandbox.directory(), Map.of(), TIMEOUT, install);
        }
    }

    @Override
    public Instance start(ProcessSandbox sandbox, int subscribers)
            throws BenchmarkTargetException, InterruptedException {
        Path bin = prefix.resolve("bin");
        int mapperPort = RabbitMqTarget.startPortMapper(sandbox, bin.resolve("epmd").toString());
        List<Long> pids = new ArrayList<>();
        var config = new StringBuilder("cluster_formation.peer_discovery_backend = classic_config\n");
        Map<String, String> environment = Map.of();
        int lastPort = 0;
        // Each node joins those that are already running.
        for (int node = 1; node <= BenchmarkCluster.NODES; node++) {
            int port = ProcessSandbox.freePort();
            config.append(
                    "cluster_formation.classic_config.nodes.%d = %s%n".formatted(node, RabbitMqTarget.nodeName(port)));
            environment = RabbitMqTarget.environment(sandbox, port, mapperPort, config.toString());
            environment.put("PATH", bin + ":" + System.getenv("PATH"));
            String name = "rabbitmq-" + node;
            Process process = sandbox.start(name, sandbox.directory(), environment, List.of(bin + "/rabbitmq-server"));
            sandbox.awaitReady(name, process, TIMEOUT, () -> BenchmarkTarget.acceptsClients(port));
            pids.addAll(ProcessSandbox.processTree(process));
            lastPort = port;
        }
        List<String> check =
                List.of(bin + "/rabbitmqctl", "await_online_nodes", Integer.toString(BenchmarkCluster.NODES));
        sandbox.run("rabbitmqctl", sandbox.directory(), environment, TIMEOUT, check);
        return new Instance(lastPort, pids);
    }

    @Override
    public BenchmarkMeasurement measure(
            ProcessSandbox sandbox, Instance running, BenchmarkScenario scenario, BenchmarkDuration timing)
            throws BenchmarkTargetException, InterruptedException {
        List<String> options = new ArrayList<>(scenario.options());
        options.addAll(List.of("--queue-args", "x-queue-type=quorum"));
        return LoadGeneratorProcess.result(sandbox, LoadGeneratorProcess.begin(sandbox, running, options, timing),
                timing);
    }
}
