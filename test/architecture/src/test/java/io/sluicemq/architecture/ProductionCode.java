package io.sluicemq.architecture;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The compiled production classes. */
final class ProductionCode {
    private static final String OWN_PACKAGE = "/io/sluicemq/architecture/";

    static final JavaClasses CLASSES = new ClassFileImporter()
            .withImportOption(location -> !location.contains(OWN_PACKAGE))
            .importPackages("io.sluicemq");

    private static final Map<String, List<JavaAccess<?>>> ACCESSES = CLASSES.stream()
            .flatMap(type -> type.getAccessesFromSelf().stream())
            .collect(Collectors.groupingBy(JavaAccess::getName));

    private ProductionCode() {}

    /** Returns the uses of all fields and methods with this name. */
    static List<JavaAccess<?>> accessesTo(String member) {
        return ACCESSES.getOrDefault(member, List.of());
    }
}
