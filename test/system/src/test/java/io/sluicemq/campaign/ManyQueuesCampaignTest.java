package io.sluicemq.campaign;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.campaign.many.ManyQueuesCampaign;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A short run of the campaign. */
@Tag("extended")
class ManyQueuesCampaignTest {

    @Test
    void shouldListQueuesWhileMessagesFlow() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        int code = ManyQueuesCampaign.commandLine(new PrintStream(bytes, true, StandardCharsets.UTF_8)).execute(
                "--queues", "700", "--rounds", "1", "--seconds", "3", "--every-millis", "100", "--max-millis", "60000",
                "--min-ratio", "0.01");

        String text = bytes.toString(StandardCharsets.UTF_8);
        assertThat(text).contains("700 queues", "page_size=100&sort=messages", "All checks passed.");
        assertThat(code).isZero();
    }
}
