package io.sluicemq.crash.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.testkit.TestDeadline;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import picocli.CommandLine;

/** A short run of the shard fault campaign. */
@Tag("extended")
class ShardFaultCampaignTest {
    @Test
    @Timeout(TestDeadline.WORKLOAD_SECONDS)
    void shouldLoseNothingAcrossFaults() {
        var printed = new ByteArrayOutputStream();

        int exitCode = new CommandLine(new ShardFaultCampaign(new PrintStream(printed, true, UTF_8)))
                .execute("--rounds=5", "--seed=1", "--election-millis=3000",
                        "--faults=MOVE_AND_KILL,RESTORE_SHARD,PARTITION,ADD_OR_DRAIN,ADD_OR_DRAIN");

        assertThat(printed.toString(UTF_8)).contains("5 rounds: nothing confirmed was lost");
        assertThat(exitCode).isZero();
    }
}
