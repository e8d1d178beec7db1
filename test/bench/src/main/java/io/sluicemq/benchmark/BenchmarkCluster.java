package io.sluicemq.benchmark;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The processes of a three-node SluiceMQ cluster, numbered from 0. Closing the sandbox stops them. */
final class BenchmarkCluster {
    static final int NODES = 3;

    private static final int PORTS_PER_NODE = 5;
    private static final JsonMapper JSON = new JsonMapper();

    private final ProcessSandbox sandbox;
    private final Path launcher;
    private final Process[] processes = new Process[NODES];

    /** Below the ephemeral range, so that no outgoing connection takes the port of a stopped node. */
    private final int firstPort = new Random()
            .ints(10_000, 30_000)
            .filter(first -> IntStream.range(first, first + NODES * PORTS_PER_NODE)
                    .noneMatch(ProcessSandbox::isListening))
            .findFirst()
            .orElseThrow();

    /** The port at which the other nodes reach each node's consensus port. */
    private final int[] consensusPorts = new int[NODES];

    /**
     * Starts the nodes and creates the cluster.
     *
     * @param roundTrip the delay that a proxy adds to replication; zero for no proxy
     */
    BenchmarkCluster(ProcessSandbox sandbox, Path launcher, Duration roundTrip)
            throws BenchmarkTargetException, InterruptedException {
        this.sandbox = sandbox;
        this.launcher = launcher;
        for (int node = 0; node < NODES; node++) {
            consensusPorts[node] = roundTrip.isZero() ? port(node) + 2 : startProxy(port(node) + 2, roundTrip);
        }
        for (int node = 0; node < NODES; node++) {
            start(node);
        }
        for (int node = 0; node < NODES; node++) {
            await(node, status -> status.has("state"));
        }
        List<String> init = List.of(launcher.toString(), "cluster", "init", "--data", name(0));
        sandbox.run("cluster init", sandbox.directory(), Map.of(), SluiceMqTarget.RECOVERY_TIMEOUT, init);
    }

    private int startProxy(int port, Duration roundTrip) throws BenchmarkTargetException {
        try {
            return sandbox.closeLater(new DelayingProxy(port, roundTrip)).port();
        } catch (IOException e) {
            throw new BenchmarkTargetException("cannot start a proxy: " + e.getMessage(), e);
        }
    }

    private static String name(int node) {
        return "n" + node;
    }

    /** Returns the AMQP port, which is followed by the HTTP port and the cluster's ports. */
    int port(int node) {
        return firstPort + node * PORTS_PER_NODE;
    }

    List<Long> pids() {
        return Stream.of(processes).map(Process::pid).toList();
    }

    void start(int node) throws BenchmarkTargetException {
        String nodes = IntStream.range(0, NODES)
                .mapToObj(each -> "%s: {host: 127.0.0.1, port: %d, transfer-port: %d, forward-port: %d}".formatted(
                        name(each), each == node ? port(each) + 2 : consensusPorts[each], port(each) + 3,
                        port(each) + 4))
                .collect(Collectors.joining(", "));
        Path config = sandbox.write(name(node) + ".yaml", """
                data: %s
                listeners: {amqp: {port: %d}}
                http: {port: %d}
                cluster: {node: %s, nodes: {%s}}
                """.formatted(name(node), port(node), port(node) + 1, name(node), nodes));
        List<String> serve = List.of(launcher.toString(), "serve", "--config", config.toString());
        processes[node] = sandbox.start(name(node), sandbox.directory(), Map.of(), serve);
    }

    void kill(int node) throws InterruptedException {
        processes[node].destroyForcibly().waitFor();
    }

    /** Waits until all nodes are up to date and accept clients, and returns the leader. */
    int awaitLeader() throws BenchmarkTargetException, InterruptedException {
        String leader = "";
        for (int node = 0; node < NODES; node++) {
            int port = port(node);
            leader = await(node, status -> status.hasNonNull("leader")
                    && status.path("failures_tolerated").asInt() == 1
                    && status.findValues("lag_entries").stream().allMatch(lag -> lag.asLong() == 0)
                    && BenchmarkTarget.acceptsClients(port))
                    .path("leader")
                    .asString();
        }
        return Integer.parseInt(leader.substring(1));
    }

    private JsonNode await(int node, Predicate<JsonNode> condition)
            throws BenchmarkTargetException, InterruptedException {
        var last = new AtomicReference<JsonNode>();
        sandbox.awaitReady(name(node), processes[node], SluiceMqTarget.RECOVERY_TIMEOUT, 250, () -> {
            last.set(status(node));
            return condition.test(last.get());
        });
        return last.get();
    }

    private JsonNode status(int node) {
        try {
            URLConnection request =
                    URI.create("http://127.0.0.1:" + (port(node) + 1) + "/api/cluster").toURL().openConnection();
            request.setReadTimeout(10_000);
            request.setRequestProperty("Authorization", "Basic Z3Vlc3Q6Z3Vlc3Q="); // guest:guest
            try (InputStream body = request.getInputStream()) {
                return JSON.readTree(body.readAllBytes());
            }
        } catch (IOException notReady) {
            return JSON.createObjectNode();
        }
    }
}
