package io.sluicemq.campaign;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** A ten-second run of the campaign. */
@Tag("full")
class RandomOperationsCampaignTest {

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    private int run(String... arguments) {
        return new CommandLine(new RandomOperationsCampaign(new PrintStream(output, true, StandardCharsets.UTF_8)))
                .execute(arguments);
    }

    @Test
    @Tag("extended")
    void shouldNotLeakAfterRandomOperations() {
        int exit = run("--seconds", "10");
        assertThat(exit).as("output: %s", output.toString(StandardCharsets.UTF_8)).isZero();
        assertThat(output.toString(StandardCharsets.UTF_8)).contains("--seed ", "publish", "abort connection",
                "drained", "conservation: audit");
    }

    @Test
    void shouldFailIfBrokerIsUnreachable() {
        assertThat(run("--seconds", "1", "--clients", "1", "--uri", "amqp://127.0.0.1:1")).isEqualTo(1);
        assertThat(output.toString(StandardCharsets.UTF_8)).contains("FAULT: ");
    }
}
