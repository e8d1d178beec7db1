package io.sluicemq.crash.cluster;

import io.sluicemq.crash.cluster.UpgradeCampaign.UpgradeRun;
import io.sluicemq.crash.cluster.UpgradeCampaign.UpgradeScenario;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Upgrades the directories in which record version 4 stores every kind of state of {@link UpgradeWorkload}. */
@Tag("full")
class BaselineUpgradeTest {

    @Test
    void shouldKeepEverythingOfASingleBroker(@TempDir Path directory) throws Exception {
        shouldKeepEverything(UpgradeScenario.SINGLE_KILL, directory);
    }

    @ParameterizedTest
    @Tag("extended")
    @EnumSource(names = {"SINGLE_BACKUP", "SHARDS_KILL", "CLUSTER_KILL"})
    void shouldKeepEverything(UpgradeScenario scenario, @TempDir Path directory) throws Exception {
        try (var processes = ClusterProcesses.direct(directory, Duration.ofSeconds(5))) {
            new UpgradeRun(scenario, processes, directory, UpgradeCampaign.SAVED_BACKLOGS.get(scenario)).runSaved();
        }
    }
}
