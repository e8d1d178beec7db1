package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaEnumConstant;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The core asks the table of kinds for a column. Only the owner of a kind may recognize its queues. */
@Tag("full")
class QueueKindRulesTest {

    private static final String TABLE = "io.sluicemq.api.topology.QueueKind";
    private static final String SPEC = "io.sluicemq.api.topology.TopologyOperations$QueueSpec";

    /** The classes that own each kind. Those outside a feature only define its queues. */
    private static final Map<String, String> OWNERS = Map.of(
            "CLIENT", Pattern.quote(SPEC),
            "STREAM", ".*\\.feature\\.stream\\..*",
            "SESSION", ".*\\.feature\\.mqttsession\\..*",
            "RETAINED", ".*\\.feature\\.mqttsession\\..*",
            "LINK", ".*\\.feature\\.link\\..*|.*\\.api\\.link\\.LinkQueueSpec",
            "DEFERRAL", ".*\\.settings\\.DeferralQueue",
            "DELAY", ".*\\.routing\\.DelayedExchange",
            "OVERDUE", ".*\\.routing\\.DelayedExchange",
            "HISTORY", ".*\\.feature\\.history\\..*|.*\\.settings\\.HistorySettings");

    /** Returns the classes that use a member, apart from its own class, test code and the wiring of the features. */
    private static Stream<String> usersOf(String owner, String member) {
        return ProductionCode.accessesTo(member).stream()
                .filter(access -> access.getTargetOwner().getName().equals(owner))
                .map(JavaAccess::getOriginOwner)
                .filter(type -> type.getSource().filter(source -> source.getUri().getPath() != null
                        && source.getUri().getPath().contains("/test-classes/")).isEmpty())
                .map(type -> type.getName())
                .filter(name -> !name.startsWith(owner) && !name.startsWith("io.sluicemq.broker.engine."))
                .distinct();
    }

    private static List<String> filesWith(String regex, String module) {
        Pattern pattern = Pattern.compile(regex);
        return SourceTree.sources(module, "src/main/java").stream()
                .filter(file -> !file.toString().replace('\\', '/').contains("/feature/"))
                .filter(file -> pattern.matcher(SourceTree.read(file)).find())
                .map(file -> file.getFileName().toString().replace(".java", ""))
                .toList();
    }

    @Test
    void shouldLetOnlyItsOwnerNameAKind() {
        assertThat(ProductionCode.CLASSES.get(TABLE).getEnumConstants()).extracting(JavaEnumConstant::name)
                .containsExactlyInAnyOrderElementsOf(OWNERS.keySet());
        assertThat(usersOf(TABLE, "DEFERRAL")).isNotEmpty();

        OWNERS.forEach(
                (kind, owner) -> assertThat(usersOf(TABLE, kind)).as(kind).allMatch(name -> name.matches(owner)));
    }

    /** A switch calls {@code ordinal}. */
    @Test
    void shouldNotRecognizeAKindInAnotherWay() {
        assertThat(Stream.of("ordinal", "name", "toString", "valueOf", "values", "compareTo")
                .flatMap(method -> usersOf(TABLE, method))).isEmpty();
        assertThat(usersOf(TABLE, "reservedName")).allMatch(
                name -> name.endsWith(".TopologyWriter") || OWNERS.values().stream().anyMatch(name::matches));
    }

    /** The compiler inlines a constant text, so these rules read the sources. */
    @Test
    void shouldSpellAReservedNameOnlyInTheTable() {
        String reserved = "\"amq\\.(deferred|delayed|history|link|mqtt|overdue|retained)";

        assertThat(filesWith(reserved, "core/broker")).isEmpty();
        assertThat(filesWith(reserved, "core/api")).isSubsetOf("QueueKind", "ServiceNames", "SubscriptionQueueName");
    }

    @Test
    void shouldNotAskWhetherAQueueIsAStream() {
        assertThat(filesWith("isStream\\(|\\boptions(\\(\\))?\\.stream\\(\\)", "core/broker")).isEmpty();
        assertThat(filesWith("\"stream\"", "core/broker"))
                .as("only the classes that parse or define arguments know the type")
                .isSubsetOf("QueueOptions", "HistorySettings");
    }
}
