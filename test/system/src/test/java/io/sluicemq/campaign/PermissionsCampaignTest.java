package io.sluicemq.campaign;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.campaign.permissions.PermissionsCampaign;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Two rounds of the campaign. */
@Tag("extended")
class PermissionsCampaignTest {

    @Test
    void shouldFindNoViolation() {
        ByteArrayOutputStream output = new ByteArrayOutputStream();

        int exit = new CommandLine(new PermissionsCampaign(new PrintStream(output, true, UTF_8)))
                .execute("--seed", "1", "--operations", "1000");

        assertThat(exit).as("output: %s", output.toString(UTF_8)).isZero();
        for (String protocol : new String[] {
            "AMQP 0-9-1", "AMQP 0-10", "AMQP 1.0", "Core API", "Core JMS", "OpenWire", "HTTP"}) {
            assertThat(output.toString(UTF_8)).as("an operation both succeeded and was refused")
                    .containsPattern(" [1-9]\\d* +[1-9]\\d* +" + protocol);
        }
    }
}
