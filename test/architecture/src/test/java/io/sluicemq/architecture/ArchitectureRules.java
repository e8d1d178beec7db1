package io.sluicemq.architecture;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noFields;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaConstructorCall;
import com.tngtech.archunit.core.domain.JavaField;
import com.tngtech.archunit.core.domain.JavaFieldAccess;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import com.tngtech.archunit.library.dependencies.syntax.GivenSlices;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The architecture rules. Each takes its packages as a parameter so that tests can prove it fails on samples. */
final class ArchitectureRules {
    private static final List<String> ALWAYS_ALLOWED =
            List.of("java", "javax", "jdk", "com.sun.management", "org.slf4j", "org.jspecify");

    private static final List<String> HARMLESS = List.of(
            "java.util.concurrent.TimeUnit",
            "java.util.concurrent.CompletableFuture",
            "java.util.concurrent.CompletionStage");

    /** SLF4J methods that can log at INFO or above. */
    private static final Pattern LINES =
            Pattern.compile("info|warn|error|log|at(Info|Warn|Error|Level)|makeLoggingEventBuilder");

    private ArchitectureRules() {}

    /** Every class belongs to a listed module and imports only that module's allowed dependencies. */
    static ArchRule dependenciesOf(ModuleTable table) {
        return classes().should(new ArchCondition<>("import only what the table of modules allows") {
            @Override
            public void check(JavaClass from, ConditionEvents events) {
                var module = table.owner(from.getPackageName());
                if (module.isEmpty()) {
                    events.add(SimpleConditionEvent.violated(from, from.getName() + " is in no module of the table"));
                    return;
                }
                for (Dependency dependency : from.getDirectDependenciesFromSelf()) {
                    JavaClass target = dependency.getTargetClass().getBaseComponentType();
                    if (!target.isPrimitive() && !isAlwaysAllowed(target.getPackageName())
                            && !table.allows(module.get(), target.getPackageName())) {
                        events.add(SimpleConditionEvent.violated(dependency,
                                module.get().directory() + " may not import " + target.getPackageName() + ": "
                                        + dependency.getDescription()));
                    }
                }
            }
        });
    }

    private static boolean isAlwaysAllowed(String packageName) {
        return ALWAYS_ALLOWED.stream().anyMatch(root -> ModuleDefinition.isWithin(packageName, root));
    }

    static ArchRule noPackageCyclesBelow(String root) {
        return slicesBelow(root, name -> name).should().beFreeOfCycles().allowEmptyShould(true);
    }

    /** The parts may depend only on the part named {@code common}. */
    static ArchRule noDependenciesBetweenPartsOf(String root) {
        return slicesBelow(root, name -> name.split("\\.")[0]).should().notDependOnEachOther()
                .ignoreDependency(DescribedPredicate.alwaysTrue(), resideInAPackage(root + ".common.."))
                .allowEmptyShould(true);
    }

    /** Replaces {@code slices().matching}, which compiles its pattern again for every dependency. */
    private static GivenSlices slicesBelow(String root, UnaryOperator<String> sliceOfPackage) {
        String prefix = root + ".";
        return slices().assignedFrom(new SliceAssignment() {
            @Override
            public SliceIdentifier getIdentifierOf(JavaClass type) {
                String name = type.getPackageName();
                return name.startsWith(prefix)
                        ? SliceIdentifier.of(sliceOfPackage.apply(name.substring(prefix.length())))
                        : SliceIdentifier.ignore();
            }

            @Override
            public String getDescription() {
                return "the packages below " + root;
            }
        });
    }

    /** Only one package may use {@code io.netty.channel}. */
    static ArchRule channelsOnlyIn(String packageName) {
        return noClasses().that().resideOutsideOfPackage(packageName + "..")
                .should().dependOnClassesThat().resideInAPackage("io.netty.channel..")
                .allowEmptyShould(true);
    }

    /**
     * Code confined to an event loop needs no concurrency utilities, except time units and a {@code CompletableFuture}
     * for returning a result to another thread.
     */
    static ArchRule noSharingIn(String... packages) {
        return noClasses().that().resideInAnyPackage(packages)
                .should().dependOnClassesThat(resideInAPackage("java.util.concurrent..").and(describe(
                        "are neither units of time nor futures",
                        type -> HARMLESS.stream().noneMatch(type.getName()::startsWith))))
                .allowEmptyShould(true);
    }

    /** Allows only plain {@code VarHandle} accesses, such as byte array views. */
    static ArchRule noOrderedAccessIn(String... packages) {
        return classes().that().resideInAnyPackage(packages)
                .should(haveNoAccess("is ordered", calls("java.lang.invoke.VarHandle",
                        "(?!(get|set|withInvokeExactBehavior|withInvokeBehavior)$).*")))
                .allowEmptyShould(true);
    }

    static ArchRule noVolatileIn(String... packages) {
        return noFields().that().areDeclaredInClassesThat().resideInAnyPackage(packages)
                .should().haveModifier(JavaModifier.VOLATILE)
                .allowEmptyShould(true);
    }

    /** Neither {@code synchronized} methods nor blocks, nor {@code wait} and {@code notify}. */
    static ArchRule noMonitorsIn(String... packages) {
        return classes().that().resideInAnyPackage(packages).should(new NoSynchronizationCondition())
                .allowEmptyShould(true);
    }

    /** Time comes from the event loop, so that tests and simulations control it. Blocking is forbidden. */
    static ArchRule noClockAndSleepIn(String... packages) {
        return classes().that().resideInAnyPackage(packages)
                .should(haveNoAccess("reads the system clock or waits",
                        calls("java.lang.System", "currentTimeMillis|nanoTime")
                                .or(calls("java.lang.Thread", "sleep|yield|join|onSpinWait"))
                                .or(calls("java.util.concurrent.CompletableFuture",
                                        "get|join|orTimeout|completeOnTimeout|.*Async"))
                                .or(calls("java.time\\..*", "now"))
                                .or(calls("java.time.Clock", "system.*|tick.*"))
                                .or(access -> access instanceof JavaConstructorCall call
                                        && call.getTargetOwner().getName().equals("java.util.Date")
                                        && call.getTarget().getRawParameterTypes().isEmpty())))
                .allowEmptyShould(true);
    }

    /** Only the given top-level classes (fully qualified) and their nested classes may call or reference the method. */
    static ArchRule onlyFrom(String ownerName, String method, String... callers) {
        DescribedPredicate<JavaClass> others = describe("are none of " + List.of(callers), type -> Stream.of(callers)
                .noneMatch(caller -> type.getName().equals(caller) || type.getName().startsWith(caller + "$")));
        return classes().that(others).should(haveNoAccess("uses " + ownerName + "." + method,
                access -> access.getName().equals(method)
                        && !(access instanceof JavaFieldAccess)
                        && access.getTargetOwner().getName().equals(ownerName)));
    }

    /** Only the given class (fully qualified), which attaches event IDs, may log at INFO or above. */
    static ArchRule loggingOnlyThrough(String writer) {
        return classes().that(describe("are not " + writer, type -> !type.getName().equals(writer)))
                .should(haveNoAccess("logs a line without an event ID",
                        access -> LINES.matcher(access.getName()).matches()
                                && access.getTargetOwner().isAssignableTo("org.slf4j.Logger")))
                .allowEmptyShould(true);
    }

    /** Every constant of the enum is used outside it. */
    static ArchRule constantsInUse(String enumName) {
        return fields()
                .that(describe("are constants of " + enumName, field -> field.getOwner().getName().equals(enumName)
                        && field.getModifiers().contains(JavaModifier.ENUM)))
                .should(new ArchCondition<>("be used outside it") {
                    @Override
                    public void check(JavaField constant, ConditionEvents events) {
                        boolean used = constant.getAccessesToSelf().stream()
                                .anyMatch(access -> !access.getOriginOwner().equals(constant.getOwner()));
                        if (!used) {
                            events.add(
                                    SimpleConditionEvent.violated(constant, constant.getName() + " is used nowhere"));
                        }
                    }
                });
    }

    private static Predicate<JavaAccess<?>> calls(String ownerPattern, String methodPattern) {
        Pattern owner = Pattern.compile(ownerPattern);
        Pattern method = Pattern.compile(methodPattern);
        return access -> access instanceof JavaMethodCall
                && owner.matcher(access.getTargetOwner().getName()).matches()
                && method.matcher(access.getName()).matches();
    }

    /** Describes only violations. ArchUnit's own conditions describe every access, which takes seconds for each rule. */
    static ArchCondition<JavaClass> haveNoAccess(String description, Predicate<JavaAccess<?>> forbidden) {
        return new ArchCondition<>("have no access that " + description) {
            @Override
            public void check(JavaClass type, ConditionEvents events) {
                for (JavaCodeUnit code : type.getCodeUnits()) {
                    Stream.<Set<? extends JavaAccess<?>>>of(code.getFieldAccesses(), code.getMethodCallsFromSelf(),
                            code.getConstructorCallsFromSelf(), code.getMethodReferencesFromSelf(),
                            code.getConstructorReferencesFromSelf())
                            .forEach(accesses -> accesses.forEach(access -> {
                                if (forbidden.test(access)) {
                                    events.add(SimpleConditionEvent.violated(access, access.getDescription()));
                                }
                            }));
                }
            }
        };
    }

    /** Forbids class names that do not state a role. */
    static ArchRule noVagueNamesIn(String root) {
        return noClasses().that().resideInAPackage(root + "..")
                .should().haveNameMatching(".*[.$](Abstract\\w*|\\w*(Impl|Manager|Helper|Utils?))")
                .allowEmptyShould(true);
    }

    static ArchRule exceptionsHaveSuffix() {
        return classes().that().areAssignableTo(Exception.class).should().haveSimpleNameEndingWith("Exception");
    }

    /** NullAway checks only packages that are {@code @NullMarked}, and subpackages do not inherit the annotation. */
    static ArchRule nullMarked() {
        return classes().should(ArchCondition.from(describe(
                "be in a @NullMarked package",
                (JavaClass type) -> type.getPackage().isAnnotatedWith("org.jspecify.annotations.NullMarked"))));
    }
}
