package io.sluicemq.crash;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** A short run of the link crash campaign, with one round of each kind of failure. */
@Tag("extended")
class BridgeCrashCampaignTest {

    @Test
    void shouldTransferEveryMessageExactlyOnce() {
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        BridgeCrashCampaign campaign = new BridgeCrashCampaign(new PrintStream(printed, true, StandardCharsets.UTF_8));

        int exitCode = new CommandLine(campaign).execute("--rounds", "5", "--seed", "1");

        assertThat(printed.toString(StandardCharsets.UTF_8)).contains("across the link", "0 lost, 0 duplicated");
        assertThat(exitCode).isZero();
    }
}
