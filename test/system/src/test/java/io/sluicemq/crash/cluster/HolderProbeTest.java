package io.sluicemq.crash.cluster;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.harness.BrokerJvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class HolderProbeTest {
    @Test
    void shouldReportTwoBrokersThatServeOneVirtualHost(@TempDir Path directory) throws Exception {
        List<String> brokers = List.of("one", "two");
        try (var processes = ClusterProcesses.direct(directory, Duration.ofSeconds(1));
                var probe = new HolderProbe(processes, "/")) {
            processes.useCommand(BrokerJvm.command());
            for (String broker : brokers) {
                processes.singleBrokers.put(broker, brokers.indexOf(broker));
                Files.writeString(processes.config(broker), Files.readString(processes.config(ClusterProcesses.REMOTE))
                        + "declarations: [{virtual-host: /, queues: [{name: " + HolderProbe.QUEUE + "}]}]\n");
                processes.start(broker);
            }
            probe.expectProgress(List.of("one"));
            probe.awaitProgress();

            probe.expectProgress(brokers);

            assertThatThrownBy(probe::awaitProgress).hasMessageContaining("a second or outdated holder serves vhost /");
        }
    }
}
