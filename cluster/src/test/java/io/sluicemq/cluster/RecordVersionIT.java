package io.sluicemq.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A rolling upgrade from nodes that read record version 1. */
class RecordVersionIT {
    @Test
    void shouldWriteANewVersionOnlyOnceAllMembersReadItAndThenRefuseOlderNodes(@TempDir Path root) throws IOException {
        try (var nodes = new LocalNodes(root, "a", "b", "c", "d")) {
            LocalNodes.Node a = nodes.get("a");
            LocalNodes.Node b = nodes.get("b");
            LocalNodes.Node c = nodes.get("c");
            LocalNodes.Node d = nodes.get("d");
            for (LocalNodes.Node node : List.of(a, b, c)) {
                node.maxRecordVersion = 1;
                node.start();
            }
            a.cluster.init();
            upgrade(b);
            upgrade(a);
            c.crash();
            nodes.leader().put("without c");
            c.start();
            c.awaitDocument("without c");
            assertThat(nodes.leader().epoch.disk().recordVersion()).isEqualTo(1);

            upgrade(c);
            LocalNodes.await("version 2", () -> c.cluster.status().recordVersion() == 2);
            LocalNodes.await("the leader's journal", () -> nodes.leader().epoch.disk().recordVersion() == 2);

            d.maxRecordVersion = 1;
            d.start();
            assertThatThrownBy(() -> a.cluster.add("d"))
                    .hasMessageContaining("record version 2, but node d reads only versions up to 1");
            c.crash();
            c.maxRecordVersion = 1;
            assertThatThrownBy(c::start).hasMessageContaining("node c reads only versions up to 1");
        }
    }

    private static void upgrade(LocalNodes.Node node) throws IOException {
        node.cluster.close();
        node.maxRecordVersion = 2;
        node.start();
        LocalNodes.await("a leader", () -> node.cluster.status().leader() != null);
    }
}
