package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.lang.ArchRule;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Verifies on sample classes that each rule detects violations and accepts valid code. */
@Tag("full")
class ArchitectureRulesTest {
    private static final String SAMPLES = "io.sluicemq.architecture.samples";
    private static final Map<String, JavaClasses> IMPORTED = new HashMap<>();

    @Test
    void shouldFindUnlistedDependencies() {
        ModuleTable table = ModuleTable.parse("""
                <!-- modules:begin -->
                | module | package | may import |
                | --- | --- | --- |
                | architecture/samples/arrows/lower | io.sluicemq.architecture.samples.arrows.lower | |
                | architecture/samples/arrows/upper | io.sluicemq.architecture.samples.arrows.upper | \
                architecture/samples/arrows/lower |
                <!-- modules:end -->""");

        assertThat(violations(ArchitectureRules.dependenciesOf(table), "arrows"))
                .anyMatch(line -> line.startsWith("architecture/samples/arrows/lower may not import " + SAMPLES))
                .anyMatch(line -> line.startsWith("architecture/samples/arrows/upper may not import org.assertj"));
    }

    @Test
    void shouldFindClassesOutsideModules() {
        ModuleTable table = new ModuleTable(List.of());
        assertThat(violations(ArchitectureRules.dependenciesOf(table), "good"))
                .anyMatch(line -> line.endsWith("in no module of the table"));
    }

    @Test
    void shouldAllowListedDependencies() {
        ModuleTable table = ModuleTable.parse("""
                <!-- modules:begin -->
                | module | package | may import |
                | --- | --- | --- |
                | architecture/samples/protocols/two | io.sluicemq.architecture.samples.protocols.two | |
                | architecture/samples/protocols/one | io.sluicemq.architecture.samples.protocols.one | \
                architecture/samples/protocols/two |
                <!-- modules:end -->""");
        assertThat(violations(ArchitectureRules.dependenciesOf(table), "protocols")).isEmpty();
    }

    @Test
    void shouldFindPackageCycles() {
        assertThat(violations(ArchitectureRules.noPackageCyclesBelow(SAMPLES), "cycle")).isNotEmpty();
        assertThat(violations(ArchitectureRules.noPackageCyclesBelow(SAMPLES), "protocols")).isEmpty();
    }

    @Test
    void shouldFindDependenciesBetweenProtocols() {
        ArchRule rule = ArchitectureRules.noDependenciesBetweenPartsOf(SAMPLES + ".protocols");
        assertThat(violations(rule, "protocols")).isNotEmpty();
        assertThat(violations(rule, "good")).isEmpty();
    }

    @Test
    void shouldFindChannels() {
        assertThat(violations(ArchitectureRules.channelsOnlyIn(SAMPLES + ".good"), "core"))
                .isNotEmpty()
                .allMatch(line -> line.contains("Channels"));
        assertThat(violations(ArchitectureRules.channelsOnlyIn(SAMPLES + ".core"), "core")).isEmpty();
    }

    @Test
    void shouldFindSharing() {
        assertThat(violations(ArchitectureRules.noSharingIn(SAMPLES + ".."), "core"))
                .anyMatch(line -> line.contains("ReentrantLock"))
                .anyMatch(line -> line.contains("AtomicLong"))
                .anyMatch(line -> line.contains("ConcurrentHashMap"))
                .noneMatch(line -> line.contains("CompletableFuture"));
        assertThat(violations(ArchitectureRules.noSharingIn(SAMPLES + ".."), "good")).isEmpty();
    }

    @Test
    void shouldFindOrderedAccess() {
        assertThat(violations(ArchitectureRules.noOrderedAccessIn(SAMPLES + ".."), "core"))
                .hasSize(2)
                .anyMatch(line -> line.contains("VarHandle.compareAndSet"))
                .anyMatch(line -> line.contains("VarHandle.fullFence"));
        assertThat(violations(ArchitectureRules.noOrderedAccessIn(SAMPLES + ".."), "good")).isEmpty();
    }

    @Test
    void shouldFindVolatileFields() {
        assertThat(violations(ArchitectureRules.noVolatileIn(SAMPLES + ".."), "core")).hasSize(1);
        assertThat(violations(ArchitectureRules.noVolatileIn(SAMPLES + ".."), "good")).isEmpty();
    }

    @Test
    void shouldFindMonitors() {
        assertThat(violations(ArchitectureRules.noMonitorsIn(SAMPLES + ".."), "core"))
                .hasSize(3)
                .anyMatch(line -> line.endsWith("SharedStateSample.method is synchronized"))
                .anyMatch(line -> line.endsWith("SharedStateSample.block is synchronized"))
                .anyMatch(line -> line.contains("Object.wait()"));
        assertThat(violations(ArchitectureRules.noMonitorsIn(SAMPLES + ".."), "good")).isEmpty();
    }

    @Test
    void shouldFindTheSystemClockAndSleeping() {
        assertThat(violations(ArchitectureRules.noClockAndSleepIn(SAMPLES + ".."), "core"))
                .hasSize(7)
                .anyMatch(line -> line.contains("CompletableFuture.join()"))
                .anyMatch(line -> line.contains("System.currentTimeMillis()"))
                .anyMatch(line -> line.contains("System.nanoTime()"))
                .anyMatch(line -> line.contains("Instant.now()"))
                .anyMatch(line -> line.contains("Clock.systemUTC()"))
                .anyMatch(line -> line.contains("java.util.Date.<init>()"))
                .anyMatch(line -> line.contains("Thread.sleep(long)"));
        assertThat(violations(ArchitectureRules.noClockAndSleepIn(SAMPLES + ".."), "good")).isEmpty();
    }

    @Test
    void shouldFindVagueNames() {
        assertThat(violations(ArchitectureRules.noVagueNamesIn(SAMPLES), "names")).hasSize(3);
        assertThat(violations(ArchitectureRules.noVagueNamesIn(SAMPLES), "good")).isEmpty();
    }

    @Test
    void shouldFindForbiddenCallers() {
        String store = SAMPLES + ".way.RestrictedTarget";
        assertThat(violations(ArchitectureRules.onlyFrom(store, "add", SAMPLES + ".way.AllowedCaller"), "way"))
                .hasSize(4)
                .anyMatch(line -> line.contains("ForbiddenCaller.call"))
                .anyMatch(line -> line.contains("ForbiddenCaller.later"))
                .anyMatch(line -> line.contains("ForbiddenCaller.reference"))
                .anyMatch(line -> line.contains("AllowedCallerLookalike.call"))
                .noneMatch(line -> line.contains("AllowedCaller$Part"));
        assertThat(violations(ArchitectureRules.onlyFrom(
                store, "add", SAMPLES + ".way.AllowedCaller", SAMPLES + ".way.ForbiddenCaller",
                SAMPLES + ".way.AllowedCallerLookalike"), "way"))
                .isEmpty();
    }

    @Test
    void shouldFindLogLinesWithoutId() {
        assertThat(violations(ArchitectureRules.loggingOnlyThrough(SAMPLES + ".log.SampleLogEvent"), "log"))
                .hasSize(4)
                .allMatch(line -> line.contains("DirectLoggingSample."))
                .noneMatch(line -> line.contains("debug"));
        assertThat(violations(ArchitectureRules.loggingOnlyThrough(SAMPLES + ".log.DirectLoggingSample"), "log"))
                .singleElement().asString()
                .contains("SampleLogEvent.log");
    }

    @Test
    void shouldFindUnusedConstants() {
        assertThat(violations(ArchitectureRules.constantsInUse(SAMPLES + ".log.SampleLogEvent"), "log"))
                .containsExactly("NOWHERE is used nowhere");
    }

    @Test
    void shouldFindExceptionsWithoutSuffix() {
        assertThat(violations(ArchitectureRules.exceptionsHaveSuffix(), "names")).hasSize(1);
        assertThat(violations(ArchitectureRules.exceptionsHaveSuffix(), "good")).isEmpty();
    }

    @Test
    void shouldFindPackagesThatAreNotNullMarked() {
        ArchRule rule = ArchitectureRules.nullMarked();
        assertThat(violations(rule, "names")).isNotEmpty();
        assertThat(violations(rule, "good")).isEmpty();
    }

    private static List<String> violations(ArchRule rule, String sample) {
        JavaClasses classes = IMPORTED.computeIfAbsent(sample, _ -> new ClassFileImporter()
                .importUrl(ArchitectureRulesTest.class.getResource("samples/" + sample)));
        assertThat(classes).isNotEmpty();
        return rule.allowEmptyShould(true).evaluate(classes).getFailureReport().getDetails();
    }
}
