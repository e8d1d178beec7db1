package io.sluicemq.crash;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Short runs of the corruption and backup campaigns. */
@Tag("full")
class StorageCampaignsTest {

    private final ByteArrayOutputStream printed = new ByteArrayOutputStream();
    private final PrintStream out = new PrintStream(printed, true, StandardCharsets.UTF_8);

    private String run(Object campaign, String... arguments) {
        int exitCode = new CommandLine(campaign).execute(arguments);
        String output = printed.toString(StandardCharsets.UTF_8);
        assertThat(exitCode).as(output).isZero();
        return output;
    }

    @Test
    @Tag("extended")
    void shouldRecoverEveryIntactMessage() {
        assertThat(run(new CorruptionCampaign(out), "--faults", "36", "--seed", "1")).contains("loss reported");
    }

    @Test
    void shouldBackUpUnderLoad() {
        assertThat(run(new BackupCampaign(out), "--backups", "2", "--seed", "1")).contains("2  backups");
    }
}
