package io.sluicemq.bench;

import io.sluicemq.cli.bench.BenchmarkProtocol;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Debian's rabbitmq-server with default settings and no plugins, isolated from any system node. */
final class RabbitMqTarget implements BenchmarkTarget {

    private static final Path PACKAGE = Path.of("/usr/lib/rabbitmq/lib");
    private static final Path POLICY = Path.of("/usr/sbin/policy-rc.d");
    private static final Duration INSTALL_TIMEOUT = Duration.ofMinutes(10);
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    private Path home;

    @Override
    public String name() {
        return "rabbitmq";
    }

    @Override
    public String details() {
        return home.getFileName().toString().replace("rabbitmq_server-", "") + " from Debian, defaults, no plugins";
    }

    @Override
    public Optional<String> skipReason(BenchmarkScenario scenario) {
        return scenario.protocol() == BenchmarkProtocol.AMQP10
                ? Optional.of("before version 4, AMQP 1.0 requires a plugin with different queue addresses")
                : scenario.skipUnless(BenchmarkProtocol.AMQP091);
    }

    @Override
    public void prepare(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException {
        Optional<Path> installed = installed();
        if (installed.isEmpty()) {
            install(sandbox);
            installed = installed();
        }
        home = installed
                .orElseThrow(() -> new BenchmarkTargetException("rabbitmq-server is installed, but not in " + PACKAGE));
    }

    private static Optional<Path> installed() throws BenchmarkTargetException {
        if (!Files.isDirectory(PACKAGE)) {
            return Optional.empty();
        }
        try (Stream<Path> versions = Files.list(PACKAGE)) {
            return versions.filter(each -> Files.isExecutable(each.resolve("sbin/rabbitmq-server")))
                    .max(Path::compareTo);
        } catch (IOException e) {
            throw new BenchmarkTargetException("cannot read " + PACKAGE + ": " + e.getMessage(), e);
        }
    }

    /** Installs the package without starting or enabling its service. */
    private static void install(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException {
        if (!"root".equals(System.getProperty("user.name")) || !Files.isExecutable(Path.of("/usr/bin/apt-get"))) {
            throw new BenchmarkTargetException("rabbitmq-server is not installed; on Debian: sudo apt-get install"
                    + " --no-install-recommends rabbitmq-server && sudo systemctl disable --now rabbitmq-server");
        }
        sandbox.run(
                "install rabbitmq-server",
                sandbox.directory(),
                Map.of("DEBIAN_FRONTEND", "noninteractive", "POLICY", POLICY.toString()),
                INSTALL_TIMEOUT,
                List.of("/bin/sh", "-ec", """
                        if [ ! -e "$POLICY" ]; then
                            trap 'rm -f "$POLICY"' EXIT
                            printf '#!/bin/sh\\nexit 101\\n' > "$POLICY"
                            chmod 755 "$POLICY"
                        fi
                        apt-get update -qq
                        apt-get install -y -qq --no-install-recommends rabbitmq-server
                        if command -v systemctl > /dev/null; then
                            systemctl disable rabbitmq-server
                        fi
                        """));
    }

    @Override
    public Instance start(ProcessSandbox sandbox, int subscribers)
            throws BenchmarkTargetException, InterruptedException {
        int port = ProcessSandbox.freePort();
        Map<String, String> environment = environment(sandbox, port, startPortMapper(sandbox, "epmd"), "");
        Process process = sandbox.start(
                name(), sandbox.directory(), environment, List.of(home.resolve("sbin/rabbitmq-server").toString()));
        sandbox.awaitReady(name(), process, START_TIMEOUT, () -> BenchmarkTarget.acceptsClients(port));
        return new Instance(port, ProcessSandbox.processTree(process));
    }

    /** Returns the mapper's port. A mapper that a node started itself would outlive the node. */
    static int startPortMapper(ProcessSandbox sandbox, String epmd) throws BenchmarkTargetException {
        int port = ProcessSandbox.freePort();
        List<String> command = List.of(epmd, "-port", Integer.toString(port), "-address", "127.0.0.1");
        sandbox.start("epmd", sandbox.directory(), Map.of(), command);
        return port;
    }

    static String nodeName(int port) {
        return "sluicemq-compare-" + port + "@localhost";
    }

    /** Writes a node's configuration and returns its modifiable environment. */
    static Map<String, String> environment(ProcessSandbox sandbox, int port, int mapperPort, String config)
            throws BenchmarkTargetException {
        Path directory = sandbox.directory();
        Map<String, String> environment = new HashMap<>();
        environment.put("HOME", directory.toString());
        environment.put("ERL_EPMD_PORT", Integer.toString(mapperPort));
        environment.put("RABBITMQ_NODENAME", nodeName(port));
        environment.put("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.1");
        environment.put("RABBITMQ_NODE_PORT", Integer.toString(port));
        environment.put("RABBITMQ_DIST_PORT", Integer.toString(ProcessSandbox.freePort()));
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
