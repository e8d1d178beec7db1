package io.sluicemq.crash.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sluicemq.testkit.Checkout;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.TestDeadline;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The scenarios of the power cut campaign and its control, each in a process with its own mount namespace. */
@Tag("extended")
class PowerCutCampaignTest {

    @Test
    void shouldKeepMessagesWhoseCompactionCopiesFailed() throws Exception {
        run("--parts=scenarios", "--scenarios=failed_copies");
    }

    @Test
    void shouldStartWithoutAFreeByte() throws Exception {
        run("--parts=scenarios", "--scenarios=full_disk");
    }

    @Test
    void shouldLoseOnlyTheMessagesInAnUnreadableSector() throws Exception {
        run("--parts=scenarios", "--scenarios=unreadable_message");
    }

    @Test
    void shouldNotMistakeAnUnreadableTailForATornOne() throws Exception {
        run("--parts=scenarios", "--scenarios=unreadable_tail");
    }

    @Test
    void shouldDetectTheLossesOfABrokerWithoutSyncs() throws Exception {
        run("--parts=control", "--file-systems=ext4");
    }

    private static void run(String... arguments) throws Exception {
        assumeTrue(Files.isWritable(Path.of("/dev/loop-control")) && Files.isWritable(Path.of("/dev/fuse")),
                "Missing prerequisite: root, FUSE and loop devices (Debian package xfsprogs)");
        List<String> command = ChildJvm.command(PowerCutCampaign.class, arguments);
        command.addAll(1, List.of("-Dsluicemq.checkout=" + Checkout.root()));
        command.addAll(0, List.of("unshare", "--mount"));
        Path log = ChildJvm.newLog();
        var output = ProcessBuilder.Redirect.appendTo(log.toFile());
        try (ChildJvm campaign = ChildJvm.start(new ProcessBuilder(command).redirectOutput(output), log)) {
            assertThat(campaign.awaitExit(TestDeadline.WHOLE_TEST)).as("finished").isTrue();
            assertThat(campaign.exitCode()).as(campaign.log()).isZero();
        }
    }
}
