package io.sluicemq.benchmark;

import io.sluicemq.bench.BenchmarkProtocol;
import io.sluicemq.testkit.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * RabbitMQ 4.2 from conda-forge with default settings and no plugins, isolated from any system node. Clients connect to
 * the last node, which leads the quorum queues that they declare.
 */
final class RabbitMqTarget implements IsolationTarget {
    private static final Duration INSTALL_TIMEOUT = Duration.ofMinutes(10);
    static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    /** @param clientPort the TLS port if there is one, otherwise {@code port} */
    record Node(String log, Map<String, String> environment, int port, int clientPort, Process process) {
        String name() {
            return nodeName(port);
        }
    }

    private final Path prefix = BrokerDistribution.cache().resolve("rabbitmq-4.2");
    private final Path bin = prefix.resolve("bin");
    private final String name;
    private final int nodes;
    private final boolean quorum;
    private String version = "";

    RabbitMqTarget(String name, int nodes, boolean quorum) {
        this.name = name;
        this.nodes = nodes;
        this.quorum = quorum;
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public String details() {
        return version + " from conda-forge, " + (nodes > 1 ? nodes + " nodes, " : "") + (quorum ? "quorum" : "classic")
                + " queues, default settings, no plugins";
    }

    @Override
    public Optional<String> skipReason(BenchmarkScenario scenario) {
        return quorum && !scenario.isPersistent()
                ? Optional.of("quorum queues are always persistent")
                : scenario.skipUnless(BenchmarkProtocol.AMQP091, BenchmarkProtocol.AMQP10);
    }

    @Override
    public void prepare(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException {
        if (!Files.exists(prefix)) {
            sandbox.run("micromamba", sandbox.directory(), Map.of(), INSTALL_TIMEOUT, List.of(
                    "micromamba", "create", "-y", "-q", "-p", prefix.toString(), "-c", "conda-forge",
                    "rabbitmq-server=4.2"));
        }
        try (Stream<Path> packages = Files.list(prefix.resolve("conda-meta"))) {
            version = packages.map(each -> each.getFileName().toString())
                    .filter(each -> each.startsWith("rabbitmq-server-"))
                    .findFirst()
                    .orElseThrow(() -> new IOException("rabbitmq-server is missing"))
                    .split("-")[2];
        } catch (IOException e) {
            throw new BenchmarkTargetException("incomplete installation in " + prefix + ": " + e.getMessage(), e);
        }
    }

    @Override
    public Instance start(ProcessSandbox sandbox, BenchmarkScenario scenario)
            throws BenchmarkTargetException, InterruptedException {
        return start(sandbox, scenario.isTls(), "");
    }

    @Override
    public String version() {
        return version;
    }

    @Override
    public Instance startWithLimitedMemory(ProcessSandbox sandbox)
            throws BenchmarkTargetException, InterruptedException {
        return start(sandbox, false,
                "total_memory_available_override_value = " + ((long) MEMORY_MEBIBYTES << 20) + "\n");
    }

    Instance start(ProcessSandbox sandbox, boolean tls, String settings)
            throws BenchmarkTargetException, InterruptedException {
        List<Node> started = startNodes(sandbox, tls, settings);
        return new Instance(started.getLast().clientPort(),
                started.stream().flatMap(node -> ProcessSandbox.processTree(node.process()).stream()).toList(),
                quorum ? List.of("--queue-args=x-queue-type=quorum") : List.of());
    }

    List<Node> startNodes(ProcessSandbox sandbox, boolean tls, String settings)
            throws BenchmarkTargetException, InterruptedException {
        // A port mapper that a node started itself would outlive the node.
        int mapperPort = FreePorts.next();
        sandbox.start("epmd", sandbox.directory(), Map.of(),
                List.of(bin + "/epmd", "-port", Integer.toString(mapperPort), "-address", "127.0.0.1"));
        List<Node> started = new ArrayList<>();
        var members = new StringBuilder("cluster_formation.peer_discovery_backend = classic_config\n");
        // Each node joins those that are already running.
        for (int node = 1; node <= nodes; node++) {
            int port = FreePorts.next();
            int clientPort = tls ? FreePorts.next() : port;
            members.append("cluster_formation.classic_config.nodes.%d = %s%n".formatted(node, nodeName(port)));
            String config = settings + (nodes > 1 ? members.toString() : "") + (tls ? tls(sandbox, clientPort) : "");
            started.add(startNode(sandbox, name + "-" + node, environment(sandbox, port, mapperPort, config), port,
                    clientPort));
        }
        if (nodes > 1) {
            sandbox.run("rabbitmqctl", sandbox.directory(), started.getLast().environment(), START_TIMEOUT,
                    List.of(bin + "/rabbitmqctl", "await_online_nodes", Integer.toString(nodes)));
        }
        return started;
    }

    Node startNode(ProcessSandbox sandbox, String log, Map<String, String> environment, int port, int clientPort)
            throws BenchmarkTargetException, InterruptedException {
        Process process = sandbox.start(log, sandbox.directory(), environment, List.of(bin + "/rabbitmq-server"));
        sandbox.awaitReady(log, process, START_TIMEOUT,
                () -> BenchmarkTarget.acceptsClients(port) && ProcessSandbox.isListening(clientPort));
        return new Node(log, environment, port, clientPort, process);
    }

    private static String tls(ProcessSandbox sandbox, int port) {
        return """
                listeners.ssl.1 = 127.0.0.1:%d
                ssl_options.cacertfile = %2$s/ca.pem
                ssl_options.certfile = %2$s/server.pem
                ssl_options.keyfile = %2$s/server.key
                ssl_options.verify = verify_none
                """.formatted(port, sandbox.directory());
    }

    private static String nodeName(int port) {
        return "sluicemq-compare-" + port + "@localhost";
    }

    /** Writes a node's configuration and returns its environment. */
    private Map<String, String> environment(ProcessSandbox sandbox, int port, int mapperPort, String config)
            throws BenchmarkTargetException {
        Path directory = sandbox.directory();
        Map<String, String> environment = new HashMap<>();
        environment.put("PATH", bin + ":" + System.getenv("PATH"));
        environment.put("HOME", directory.toString());
        environment.put("ERL_EPMD_PORT", Integer.toString(mapperPort));
        environment.put("RABBITMQ_NODENAME", nodeName(port));
        environment.put("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.1");
        environment.put("RABBITMQ_NODE_PORT", Integer.toString(port));
        environment.put("RABBITMQ_DIST_PORT", Integer.toString(FreePorts.next()));
        environment.put(
                "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-kernel inet_dist_use_interface {127,0,0,1}");
        environment.put("RABBITMQ_MNESIA_BASE", directory.resolve("mnesia").toString());
        environment.put("RABBITMQ_LOG_BASE", directory.resolve("log").toString());
        environment.put("RABBITMQ_ENABLED_PLUGINS_FILE", sandbox.write("enabled_plugins", "[].\n").toString());
        environment.put("RABBITMQ_CONFIG_FILE", sandbox.write("rabbitmq-" + port + ".conf", config).toString());
        environment.put("RABBITMQ_CONF_ENV_FILE", "/dev/null");
        // Makes the script exec the Erlang VM, so that stopping the process stops the broker.
        environment.put("RUNNING_UNDER_SYSTEMD", "true");
        return environment;
    }
}
