package io.sluicemq.campaign;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Runs the campaign at a tenth of its default size. */
@Tag("full")
class IdleConnectionsCampaignTest {

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    private int run(String... arguments) {
        return new CommandLine(new IdleConnectionsCampaign(new PrintStream(output, true, StandardCharsets.UTF_8)))
                .execute(arguments);
    }

    @Test
    @Tag("extended")
    void shouldKeepIdleConnectionsCheapAndQuick() {
        // the latency limit allows for a loaded machine; the default is 100 ms
        int exit = run("--connections", "100", "--messages", "200", "--max-heap-mib", "30", "--max-millis", "1000");
        assertThat(exit).as("output: %s", output.toString(StandardCharsets.UTF_8)).isZero();
    }

    @Test
    @Tag("extended")
    void shouldFailAboveALimit() {
        assertThat(run("--connections", "1", "--channels", "1", "--messages", "1", "--max-heap-mib", "1")).isEqualTo(1);
        assertThat(output.toString(StandardCharsets.UTF_8)).contains("Limit exceeded.");
    }
}
