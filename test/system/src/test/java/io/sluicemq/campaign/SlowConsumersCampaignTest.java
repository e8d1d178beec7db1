package io.sluicemq.campaign;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.campaign.slow.SlowConsumersCampaign;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A short run of the campaign. */
@Tag("extended")
class SlowConsumersCampaignTest {

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    private int run(String... arguments) {
        return SlowConsumersCampaign.commandLine(new PrintStream(output, true, StandardCharsets.UTF_8))
                .execute(arguments);
    }

    @Test
    void shouldReportEffectOfEachPolicy() {
        // the ratio allows for a loaded machine; the default is 0.9
        int exit = run("--seconds", "2", "--rate", "500", "--message-count", "200", "--slow-millis", "20",
                "--check-period-millis", "100", "--min-ratio", "0.3");
        String text = output.toString(StandardCharsets.UTF_8);
        assertThat(exit).as("output: %s", text).isZero();
        assertThat(text)
                .contains("delete: stocks.us.*", "cycle: stocks.us.*", "flow: stocks.us.*", "notify: stocks.us.*")
                .contains("closed with '506 Consuming too slow.'").contains("All checks passed.");
    }

    @Test
    void shouldFailIfPolicyDoesNotTrigger() {
        int exit = run("--policies", "notify", "--seconds", "1", "--rate", "100", "--message-count", "100000",
                "--check-period-millis", "200",
                "--min-ratio", "0");
        assertThat(exit).isEqualTo(1);
        assertThat(output.toString(StandardCharsets.UTF_8))
                .contains("Failed: notify: expected: the slow subscriber is detected")
                .contains("Some checks failed.");
    }
}
