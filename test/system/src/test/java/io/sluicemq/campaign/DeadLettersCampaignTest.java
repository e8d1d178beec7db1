package io.sluicemq.campaign;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.campaign.messages.DeadLettersCampaign;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A short run of the campaign. */
@Tag("extended")
class DeadLettersCampaignTest {

    @Test
    void shouldSearchMoveAndSurviveKills() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        int code = DeadLettersCampaign.commandLine(new PrintStream(bytes, true, UTF_8))
                .execute("--messages", "8000", "--max-millis", "60000", "--kills", "2");

        assertThat(bytes.toString(UTF_8)).contains("2 kills during moves", "PASSED");
        assertThat(code).isZero();
    }
}
