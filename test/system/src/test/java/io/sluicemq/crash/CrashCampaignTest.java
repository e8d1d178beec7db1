package io.sluicemq.crash;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a few rounds of the crash campaign. */
@Tag("full")
class CrashCampaignTest {

    @TempDir
    Path temp;

    private final ByteArrayOutputStream printed = new ByteArrayOutputStream();

    private int run(String... arguments) {
        return CrashCampaign.commandLine(new PrintStream(printed, true, StandardCharsets.UTF_8)).execute(arguments);
    }

    private String printed() {
        return printed.toString(StandardCharsets.UTF_8);
    }

    @Test
    void shouldKeepConfirmedMessagesAndNotRestoreSettledOnes() {
        Path dir = temp.resolve("campaign");

        int exit = run("--rounds", "4", "--max-load-millis", "2000", "--dir", dir.toString());

        assertThat(exit).as("output: %s", printed()).isZero();
        assertThat(printed()).contains("--seed ", "killed after", "confirmed", "transactions committed",
                "messages found after restarts", "index blocks in the checkpoint");
        assertThat(dir).doesNotExist();
    }

    /** A kill does not lose the page cache, so unsynced writes must survive it. */
    @Test
    @Tag("extended")
    void shouldLoseNothingToAKillBetweenSyncs() {
        int exit = run("--rounds", "2", "--max-load-millis", "1500", "--sync", "interval",
                "--dir", temp.resolve("campaign").toString());

        assertThat(exit).as("output: %s", printed()).isZero();
    }

    @Test
    void shouldKeepTheEvidenceAndSayHowToRepeat() throws Exception {
        Path dir = temp.resolve("campaign");
        Path config = Files.writeString(temp.resolve("wrong.yaml"), "lops: 4\n");

        int exit = run("--rounds", "3", "--seed", "7", "--dir", dir.toString(), "--config", config.toString());

        assertThat(exit).isEqualTo(1);
        assertThat(printed())
                .contains("FAULT: restart 0: the broker has not started, exit code 2: " + config + ":1:1: unknown key")
                .endsWith("repeat with test/run crash --rounds 3 --seed 7 --max-load-millis 3000 --config " + config
                        + "\n");
        assertThat(dir.resolve("broker-1.log")).isNotEmptyFile();
    }

    @Test
    void shouldRejectInvalidOptions() {
        assertThat(run("--rounds", "0")).isEqualTo(2);
        assertThat(run("--sync", "never")).isEqualTo(2);
        assertThat(run("--sync", "os", "--config", "broker.yaml")).isEqualTo(2);
    }

    @Test
    void shouldRejectANonEmptyDirectory() throws Exception {
        Files.writeString(temp.resolve("thesis.tex"), "precious");

        assertThat(run("--dir", temp.toString())).isEqualTo(2);

        assertThat(temp.resolve("thesis.tex")).hasContent("precious");
    }
}
