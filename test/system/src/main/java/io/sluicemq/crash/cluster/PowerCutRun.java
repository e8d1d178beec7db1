package io.sluicemq.crash.cluster;

import io.sluicemq.store.JournalInspector;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.ShortWait;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;

/** One broker or cluster under a {@link PowerCutWorkload}, with a {@link FaultDevice} for each node. */
final class PowerCutRun implements AutoCloseable {
    enum Fault {
        CUT, WRITE, FLUSH, READ
    }

    private static final int DEVICE_MEBIBYTES = 1024;

    /** Not every fault stops the broker: the file system may retry it, or it may hit a checkpoint. */
    private static final Duration EXIT_TIMEOUT = ShortWait.of(Duration.ofSeconds(1));

    private final ClusterProcesses cluster;
    private final PowerCutWorkload workload;
    private final Random random;
    private final PrintStream out;
    private final Map<String, FaultDevice> devices = new LinkedHashMap<>();
    private final Set<Integer> recordTypes = new TreeSet<>();
    private int starts;

    PowerCutRun(ClusterProcesses cluster, Random random, PrintStream out) throws IOException {
        this.cluster = cluster;
        this.workload = new PowerCutWorkload(cluster);
        this.random = random;
        this.out = out;
    }

    void start(Path program, FaultDevice.FileSystem type) throws IOException, InterruptedException {
        for (String node : cluster.nodes) {
            devices.put(node, new FaultDevice(program, cluster.data(node), type, DEVICE_MEBIBYTES));
        }
        Files.createDirectory(cluster.data(ClusterProcesses.REMOTE)); // without a users file, so that guest exists
        cluster.startAll();
        cluster.start(ClusterProcesses.REMOTE);
        if (cluster.nodes.size() > 1) {
            cluster.initialize();
        }
        workload.start(random);
        workload.awaitProgress();
    }

    /** Injects a fault under load and, optionally, the same kind of fault again during the recovery from it. */
    void round(Fault fault, boolean alsoInRecovery) throws Exception {
        Thread.sleep(random.nextInt(1_000));
        checkLogs();
        // With all nodes affected, no intact replica can hide a loss.
        List<String> victims = random.nextBoolean()
                ? cluster.nodes
                : List.of(cluster.nodes.get(random.nextInt(cluster.nodes.size())));
        out.printf("%tT %s%s on %s:", System.currentTimeMillis(), fault, alsoInRecovery ? " twice" : "", victims);
        inject(fault, victims, false);
        if (alsoInRecovery) {
            inject(fault, victims, true);
        }
        out.println();
        restart();
    }

    private void inject(Fault fault, List<String> victims, boolean inRecovery) throws Exception {
        Map<String, Long> before = new HashMap<>();
        for (String node : victims) {
            FaultDevice device = devices.get(node);
            if (fault == Fault.READ) {
                device.evict();
            }
            before.put(node, device.send(command(device, fault, inRecovery)));
        }
        cluster.startAll();
        // An idle follower or a warm cache may never issue the request that would fail.
        long deadline = System.nanoTime() + Duration.ofSeconds(inRecovery ? 30 : 5).toNanos();
        for (String node : victims) {
            FaultDevice device = devices.get(node);
            boolean hit = poll(() -> device.faults() > before.get(node), deadline);
            if (fault == Fault.CUT) {
                device.send(device.cutCommand(0, random));
            }
            boolean exited = fault != Fault.CUT && cluster.process(node).awaitExit(EXIT_TIMEOUT);
            out.print(hit ? exited ? " exited" : " killed" : " missed");
        }
        victims.forEach(cluster::kill);
        if (cluster.nodes.size() == 1) {
            workload.onSingleBrokerKilled();
        }
        for (String node : victims) {
            FaultDevice device = devices.get(node);
            if (fault != Fault.CUT) {
                device.send("on");
            }
            // Otherwise the page cache survives, with the pages of a failed write.
            if (fault == Fault.CUT || !device.isWritable()) {
                device.remount();
                out.print(" remounted");
            }
            Files.move(cluster.log(node), cluster.log(node + "-" + ++starts));
        }
    }

    private String command(FaultDevice device, Fault fault, boolean inRecovery) {
        int skipped = random.nextInt(inRecovery ? 5 : 20);
        return switch (fault) {
            case CUT -> device.cutCommand(1 + skipped, random);
            case WRITE -> "write " + skipped + " 1";
            case FLUSH -> "flush " + skipped + " 1";
            case READ -> "read " + skipped / 4 + " " + (1 + random.nextInt(20));
        };
    }

    private static boolean poll(Callable<Boolean> condition, long deadline) throws Exception {
        while (!condition.call()) {
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            Thread.sleep(5);
        }
        return true;
    }

    private void restart() throws IOException, InterruptedException {
        cluster.startAll();
        if (cluster.nodes.size() > 1) {
            cluster.awaitHealthy();
        }
        workload.awaitProgress();
    }

    /** A node that finds corruption is rebuilt from the others, which would hide the defect from the clients. */
    private void checkLogs() throws IOException {
        for (String node : cluster.nodes) {
            for (String line : Files.readAllLines(cluster.log(node))) {
                ClusterHistory.check(!line.contains(" ERROR ") && !line.contains("corrupt"),
                        "node " + node + " reports a problem", line);
            }
        }
    }

    /** Proves that nothing exists only in a page cache, verifies the ledgers, and returns a summary. */
    String finish() throws Exception {
        checkLogs();
        inject(Fault.CUT, cluster.nodes, false);
        out.println();
        JournalInspector.dump(cluster.data("a").resolve("log"), 0, false, (type, _) -> {
            recordTypes.add(type);
            return "";
        }, new PrintWriter(Writer.nullWriter()));
        restart();
        String summary = workload.finish();
        checkLogs();
        return summary + "; record types in the last journal: " + recordTypes;
    }

    boolean hasLostData() {
        return workload.hasLostData();
    }

    @Override
    public void close() throws IOException {
        workload.close();
        cluster.close();
        for (FaultDevice device : devices.values()) {
            device.close();
        }
    }
}
