package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Behavior follows a queue's role and not its name. The compiler inlines prefixes, so these rules read the sources. */
class QueueRoleRulesTest {

    /** Returns a class name for each match in the product's code. */
    private static List<String> occurrences(String regex) {
        Pattern pattern = Pattern.compile(regex);
        return SourceTree.builtModules().stream()
                .filter(module -> !module.startsWith("test"))
                .flatMap(module -> SourceTree.sources(module, "src/main/java").stream())
                .flatMap(file -> pattern.matcher(SourceTree.read(file)).results()
                        .map(_ -> file.getFileName().toString().replace(".java", "")))
                .toList();
    }

    @Test
    void shouldTestANameOnlyToRecoverARoleOrToRefuseADeclaration() {
        assertThat(occurrences("ReservedQueueNames(\\.|::)"))
                .containsExactlyInAnyOrder("JournalReplayer", "TopologyWriter", "SessionTopology");
    }

    /** {@code BridgedPeer} refuses a reserved name, and {@code TopicRoutes} assigns the role of a peer's queue. */
    @Test
    void shouldOtherwiseUseAReservedNameOnlyToCreateOrLookUpAQueue() {
        assertThat(occurrences("(DeferralQueue|SessionQueues|BridgeQueueSpec)\\.PREFIX(?!\\s+\\+)"))
                .containsOnly("ReservedQueueNames", "BridgedPeer", "TopicRoutes");
        String retained = "(ServiceNames\\.RETAINED_QUEUE|RETAINED\\.name\\(\\))";
        assertThat(occurrences("equals\\([\\w.]*" + retained + "|" + retained + "(\\.|::)equals"))
                .containsOnly("ReservedQueueNames");
        assertThat(occurrences("startsWith\\(PREFIX\\)"))
                .doesNotContain("DeferralQueue", "SessionQueues", "BridgeQueueSpec");
    }

    @Test
    void shouldSpellEachReservedNameOnce() {
        assertThat(occurrences("\"amq\\.(deferred|link|mqtt|retained)")).containsExactlyInAnyOrder(
                "DeferralQueue", "BridgeQueueSpec", "SessionQueues", "SubscriptionQueueName", "ServiceNames");
    }
}
