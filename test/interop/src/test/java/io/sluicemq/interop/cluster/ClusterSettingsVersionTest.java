package io.sluicemq.interop.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.server.SluiceMQ;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ClusterSettingsVersionTest {
    private static final Map<String, String> VERSION_2_SETTINGS = Map.of(
            "diverts", "diverts: [{name: d, match: a, targets: [{name: b}]}]",
            "auto-delete-delay", "address-settings: [{match: a, auto-delete-delay: 1m}]",
            "routing-type", "declarations: [{virtual-host: /, addresses: [{name: a, routing-type: both}]}]",
            "x-consistent-hash", "declarations: [{virtual-host: /, exchanges: [{name: e, type: x-consistent-hash}]}]");

    @Test
    void shouldRefuseSettingsThatAnOlderMemberCouldNotRead(@TempDir Path directory) throws Exception {
        var cluster = new InteropCluster(directory, "a");
        cluster.clusterKeys = "max-record-version: 1,";
        try {
            cluster.rootKeys = VERSION_2_SETTINGS.get("diverts");
            SluiceMQ node = cluster.start("a");
            assertThatThrownBy(cluster.admin("a")::init).hasMessageContainingAll("diverts", "record version 2");

            cluster.rootKeys = "";
            cluster.writeConfig("a");
            node.reload();
            cluster.admin("a").init();
            cluster.awaitServing("a");
            for (var setting : VERSION_2_SETTINGS.entrySet()) {
                cluster.rootKeys = setting.getValue();
                cluster.writeConfig("a");
                assertThatThrownBy(node::reload).hasMessageContainingAll(setting.getKey(), "record version 2");
            }

            cluster.rootKeys = "address-settings: [{match: a, max-size-messages: 1}]";
            cluster.writeConfig("a");
            assertThat(node.reload().applied()).containsExactly("address-settings");
        } finally {
            cluster.stop();
        }
    }
}
