package io.sluicemq.crash.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.NodeProtocolVersions;
import io.sluicemq.harness.BrokerJvm;
import io.sluicemq.testkit.TestDeadline;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Upgrades three processes, one at a time and under load, from this build to one with a raised protocol version. */
@Tag("full")
class ProtocolVersionUpgradeTest {
    private static final int NEWEST = NodeProtocolVersions.CURRENT.newest();
    private static final NodeProtocolVersions NEXT = new NodeProtocolVersions(NEWEST, NEWEST + 1);
    private static final NodeProtocolVersions AFTER_NEXT = new NodeProtocolVersions(NEWEST + 1, NEWEST + 2);

    @Test
    @Timeout(TestDeadline.WORKLOAD_SECONDS)
    void shouldLoseNothingInARollingUpgradeAndRefuseANodeThatSkipsARelease(@TempDir Path directory) throws Exception {
        var clients = Map.of("amqp091", HistoryClients.withoutFailover("/").get("amqp091"));
        var load = new HistoryWorkload.Profile("/", clients, 200, Integer.MAX_VALUE);
        try (var cluster = ClusterProcesses.direct(directory, Duration.ofSeconds(5));
                var workload = new HistoryWorkload(cluster, load)) {
            cluster.useCommand(BrokerJvm.command());
            cluster.startAll();
            cluster.initialize();
            workload.start(new Random(1));
            workload.awaitProgress();

            restart(cluster, "c", AFTER_NEXT);
            awaitRefusal(cluster, "a", "c");
            awaitRefusal(cluster, "c", "a");
            workload.awaitConfirm("a", 0);
            assertThat(cluster.status("c").hasNonNull("leader")).as("node c follows a leader").isFalse();
            assertThat(cluster.isReady("c")).isFalse();

            upgrade(cluster, workload, "c", "a"); // an old leader with a new follower
            upgrade(cluster, workload, "b", "c"); // a new leader with an old follower
            upgrade(cluster, workload, "a", "c");

            assertThat(workload.audit(cluster.awaitHealthy())).isPositive();
            cluster.checkLogs();
        }
    }

    private static void restart(ClusterProcesses cluster, String node, NodeProtocolVersions versions) throws Exception {
        cluster.stop(node);
        List<String> command = BrokerJvm.command();
        command.add(1, "-D" + NodeProtocolVersions.TEST_PROPERTY + "=" + versions);
        cluster.useCommand(command);
        cluster.start(node);
    }

    private static void upgrade(ClusterProcesses cluster, HistoryWorkload workload, String node, String leader)
            throws Exception {
        restart(cluster, node, NEXT);
        cluster.awaitHealthy();
        cluster.await("node " + leader + " leads", () -> cluster.admin(leader, "transfer", leader).has("state"));
        for (String each : cluster.nodes) {
            workload.awaitConfirm(each, 0);
        }
        workload.awaitProgress();
    }

    private static void awaitRefusal(ClusterProcesses cluster, String node, String peer) throws InterruptedException {
        String newer = "supports node protocol versions " + AFTER_NEXT.oldest() + " to " + AFTER_NEXT.newest();
        cluster.await("node " + node + " reports the versions of node " + peer, () -> {
            assertThat(
                    cluster.status(node).path("members").path(cluster.nodes.indexOf(peer)).path("problem").asString())
                    .contains("node c " + newer, "upgrade node a")
                    .containsPattern("node a supports node protocol version(s \\d+ to)? " + NEWEST);
            return Files.readAllLines(cluster.log(node)).stream()
                    .anyMatch(line -> line.contains(LogEvent.CLUSTER_PEER_INCOMPATIBLE.id()) && line.contains(newer));
        });
    }
}
