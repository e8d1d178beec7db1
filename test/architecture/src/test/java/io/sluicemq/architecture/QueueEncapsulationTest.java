package io.sluicemq.architecture;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The parts of a queue are public only to cross its subpackages; the rest of the broker goes through Queue. */
@Tag("full")
class QueueEncapsulationTest {
    private static final String QUEUE = "io.sluicemq.broker.queue";

    /** The queue, and the features that supply parts of it. */
    private static final String[] INSIDE =
            {QUEUE + "..", "io.sluicemq.broker.feature.link.queue", "io.sluicemq.broker.feature.stream"};

    @Test
    void shouldUseQueuePartsOnlyThroughTheQueue() {
        classes().that()
                .resideInAnyPackage(QUEUE + ".enqueue", QUEUE + ".dispatch", QUEUE + ".expiry", QUEUE + ".consumer")
                .should().onlyHaveDependentClassesThat().resideInAnyPackage(INSIDE)
                .check(ProductionCode.CLASSES);
    }

    @Test
    void shouldAccessEntryFieldsOnlyInsideTheQueue() {
        noClasses().that().resideOutsideOfPackages(INSIDE)
                .should().accessFieldWhere(describe("the field belongs to a queue entry or consumer",
                        access -> access.getTargetOwner().getPackageName().equals(QUEUE + ".entry")))
                .check(ProductionCode.CLASSES);
    }
}
