package io.sluicemq.crash.standby;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.sluicemq.adminapi.ApiJson;
import io.sluicemq.adminclient.AdminSocketClient;
import io.sluicemq.adminclient.AdminSocketUnreachableException;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.RealClients;
import io.sluicemq.raft.standby.SiteHistory;
import io.sluicemq.standby.StandbyPromotion;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.FreePorts;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The processes of one site: a broker, a cluster, or a standby that continues as the first node. Not thread-safe. */
final class StandbySite implements AutoCloseable {

    static final int MAX_NODES = 3;

    /** The ports for clients, for a standby, and the three of a cluster. */
    private static final int PORTS_PER_NODE = 5;

    private final Path directory;
    private final int firstPort;
    private final List<String> command;
    private final List<ChildJvm> processes = new ArrayList<>();
    private int nodes;

    /** @param command the command line that runs {@code sluicemq} */
    StandbySite(Path directory, int firstPort, List<String> command) throws IOException {
        this.directory = Files.createDirectories(directory);
        this.firstPort = firstPort;
        this.command = command;
    }

    /** Returns the first ports of two sites. */
    static int[] freePorts() {
        int count = MAX_NODES * PORTS_PER_NODE;
        int first = FreePorts.range(2 * count);
        return new int[] {first, first + count};
    }

    int nodes() {
        return nodes;
    }

    int clientPort() {
        return firstPort;
    }

    int standbyPort(int node) {
        return firstPort + node * PORTS_PER_NODE + 1;
    }

    Path data() {
        return data(0);
    }

    private Path data(int node) {
        return directory.resolve("node" + node);
    }

    ChildJvm firstProcess() {
        return processes.getFirst();
    }

    /**
     * Writes the configuration of the next processes.
     *
     * @param settings further lines of the file
     * @param standbyKeys further keys of its section {@code standby}, each followed by a comma
     */
    void configure(int count, List<Integer> sourcePorts, String settings, String standbyKeys) throws IOException {
        nodes = count;
        List<String> sources = sourcePorts.stream().map(port -> "'127.0.0.1:" + port + "'").toList();
        List<String> members = IntStream.range(0, count)
                .mapToObj(node -> "n%d: {host: 127.0.0.1, port: %d}".formatted(node, standbyPort(node) + 1)).toList();
        for (int node = 0; node < count; node++) {
            // The long timeout keeps a busy machine from causing an election.
            String cluster = "cluster: {node: n%d, auto-join: true, election-timeout: 3s, nodes: {%s}}"
                    .formatted(node, String.join(", ", members));
            Files.writeString(directory.resolve("node" + node + ".yaml"),
                    """
                    data: '%s'
                    listeners: {amqp: {port: %d}}
                    http: {enabled: false}
                    standby: {%s port: %d, sources: %s}
                    %s
                    %s
                    """.formatted(data(node), firstPort + node * PORTS_PER_NODE, standbyKeys, standbyPort(node),
                            sources,
                            settings, count == 1 ? "" : cluster));
        }
    }

    /** Starts {@code sluicemq standby} on the first node's directory, and does not wait for it. */
    void startStandby() throws IOException {
        start("standby");
    }

    /** Starts {@code sluicemq serve} on the first node's directory, whatever its role, and does not wait for it. */
    void startFirstNode() throws IOException {
        start("serve");
    }

    /** Starts the nodes that are not running, and does not wait for them. */
    void startBrokers() throws IOException {
        while (processes.size() < nodes) {
            start("serve");
        }
    }

    private void start(String subcommand) throws IOException {
        String name = "node" + processes.size();
        List<String> line = new ArrayList<>(command);
        line.addAll(List.of(subcommand, "--config", directory.resolve(name + ".yaml").toString()));
        Path log = directory.resolve(name + ".log");
        processes.add(ChildJvm.start(
                new ProcessBuilder(line).redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile())), log));
    }

    /** Waits until the broker serves, or the cluster does and tolerates a failure. */
    void awaitServing() throws InterruptedException {
        await("the site serves", () -> get("/api/overview").has("standby")
                && (nodes == 1 || get("/api/cluster").path("failures_tolerated").asInt() == 1)
                && get("/health/ready").has("status"));
    }

    Connection connect() throws IOException, TimeoutException {
        ConnectionFactory factory = RealClients.rabbitMq(BrokerUnderTest.at(firstPort));
        factory.setHandshakeTimeout(TestDeadline.MILLIS);
        return factory.newConnection();
    }

    /** Returns the recovery point that this source reports, rounded towards the past, or 0. */
    long recoveryPointMillis() throws IOException {
        long now = System.currentTimeMillis();
        JsonNode view = get("/api/overview").required("standby");
        return view.path("missing").asBoolean() ? 0 : now - view.path("recovery_point_age_ms").asLong();
    }

    /** Waits until the source reports that this standby has a copy from after this call. */
    void awaitCopyOf(StandbySite source) throws InterruptedException {
        long now = System.currentTimeMillis();
        await("the standby has a new copy", () -> source.recoveryPointMillis() > now);
    }

    /** @param force whether to skip the wait for a current standby */
    void fence(boolean force) throws IOException {
        for (long start = System.nanoTime();;) {
            try {
                request("POST", "/api/fence", ApiJson.object().put("force", force));
                return;
            } catch (IOException e) { // a standby that lags is a reason for a refusal, but not for a failed fence
                if (force || get("/api/overview").at("/standby/fenced").asBoolean()
                        || System.nanoTime() - start > TestDeadline.NANOS) {
                    throw e;
                }
            }
        }
    }

    /** Returns the command's output. */
    String promote(StandbyPromotion.Consent consent) {
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output);
        StandbyWorkload.require(StandbyPromotion.run(data(), consent, false, writer, writer) == 0,
                "the promotion was refused: " + output);
        return output.toString();
    }

    void awaitSuperseded() throws InterruptedException {
        await("the site has fenced itself", () -> get("/api/overview").at("/standby/superseded").asBoolean(false));
    }

    /**
     * Waits until the first node has the fence in its own file, which decides its role at the next start. A follower
     * answers requests with its leader's state, and writes that file slightly later.
     */
    void awaitStoredFence() throws InterruptedException {
        await("the first node has stored the fence",
                () -> SiteHistory.parse(Files.readAllBytes(data().resolve(SiteHistory.FILE))).state().isFenced());
    }

    JsonNode get(String path) throws IOException {
        return request("GET", path, null);
    }

    JsonNode request(String method, String path, ObjectNode body) throws IOException {
        try {
            AdminSocketClient.Response response =
                    AdminSocketClient.request(data(), method, path, body);
            if (!response.isSuccess()) {
                throw new IOException(path + ": " + response.reason());
            }
            return response.json();
        } catch (AdminSocketUnreachableException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    void await(String expectation, Callable<Boolean> condition) throws InterruptedException {
        Throwable last = null;
        for (long start = System.nanoTime(); System.nanoTime() - start < TestDeadline.NANOS; Thread.sleep(100)) {
            requireAlive();
            try {
                if (condition.call()) {
                    return;
                }
            } catch (Exception | AssertionError e) {
                last = e;
            }
        }
        throw new IllegalStateException("timed out waiting until " + expectation + "; see " + directory, last);
    }

    private void requireAlive() {
        for (ChildJvm process : processes) {
            if (!process.isAlive()) {
                throw new IllegalStateException(process + " has exited:\n" + process.logTail());
            }
        }
    }

    /** Returns the CPU time that the running processes have used. */
    Duration cpuTime() {
        return processes.stream()
                .map(each -> ProcessHandle.of(each.pid()).orElseThrow().info().totalCpuDuration().orElseThrow())
                .reduce(Duration.ZERO, Duration::plus);
    }

    /** Sends SIGKILL to all processes at once, and fails if one has logged an error or had exited. */
    void kill() {
        requireAlive();
        List<ChildJvm> killed = List.copyOf(processes);
        close();
        for (ChildJvm process : killed) {
            process.log().lines().filter(line -> line.contains(" ERROR ")).findFirst().ifPresent(line -> {
                throw new IllegalStateException(process + " has logged an error: " + line);
            });
        }
    }

    /** @param keepFirst whether the first node's own data remains, so that it becomes a former site */
    void deleteData(boolean keepFirst) throws IOException {
        FileTrees.delete(Files.createDirectories(data().resolve("former-site-1")));
        for (int node = keepFirst ? 1 : 0; node < MAX_NODES; node++) {
            FileTrees.delete(Files.createDirectories(data(node)));
        }
    }

    @Override
    public void close() {
        processes.forEach(each -> ProcessHandle.of(each.pid()).ifPresent(ProcessHandle::destroyForcibly));
        processes.forEach(ChildJvm::close);
        processes.clear();
    }
}
