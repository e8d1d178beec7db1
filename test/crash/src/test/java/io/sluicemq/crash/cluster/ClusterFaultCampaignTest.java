package io.sluicemq.crash.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import picocli.CommandLine;

/** A short run of the cluster fault campaign. */
class ClusterFaultCampaignTest {
    @Test
    @Timeout(400)
    void shouldLoseNothingAcrossFaults() {
        var printed = new ByteArrayOutputStream();

        int exitCode = new CommandLine(new ClusterFaultCampaign(new PrintStream(printed, true, UTF_8)))
                .execute("--rounds=3", "--seed=1", "--faults=KILL_LEADER,PAUSE_LEADER,DROP_FROM_LEADER");

        assertThat(printed.toString(UTF_8)).contains("3 rounds: nothing confirmed was lost");
        assertThat(exitCode).isZero();
    }
}
