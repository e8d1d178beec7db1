package io.sluicemq.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.ClassEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.Utf8Entry;
import java.net.URL;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * Finds the test classes that start a process or run elections, themselves or through a fixture. It follows the
 * references in the class files, so a new test cannot forget to declare that. Thread-safe.
 */
final class HeavyTestDetector {

    private static final String ELECTIONS = RunsElections.class.descriptorString();
    private static final Set<String> HEAVY =
            Set.of(ELECTIONS, "java/lang/ProcessBuilder", "org/openqa/selenium/chrome/ChromeDriver");

    /** Production classes are not followed, because every broker refers to the cluster. */
    private static final Pattern TEST_CODE = Pattern.compile("/target/test-classes/|-tests\\.jar!|/test/\\w+/target/");

    private final Map<String, Set<String>> references = new ConcurrentHashMap<>();

    boolean isHeavy(String className) {
        return reachesHeavyClass(className.replace('.', '/'), new HashSet<>());
    }

    private boolean reachesHeavyClass(String name, Set<String> visited) {
        return HEAVY.contains(name) || name.startsWith("io/sluicemq/") && visited.add(name)
                && references.computeIfAbsent(name, HeavyTestDetector::readReferences).stream()
                        .anyMatch(next -> reachesHeavyClass(next, visited));
    }

    private static Set<String> readReferences(String name) {
        URL file = HeavyTestDetector.class.getResource("/" + name + ".class");
        if (file == null || !TEST_CODE.matcher(file.getPath()).find()) {
            return Set.of();
        }
        Set<String> names = new HashSet<>();
        try (InputStream in = file.openStream()) {
            for (PoolEntry entry : ClassFile.of().parse(in.readAllBytes()).constantPool()) {
                if (entry instanceof ClassEntry type) {
                    names.add(type.asInternalName());
                } else if (entry instanceof Utf8Entry text && text.equalsString(ELECTIONS)) {
                    names.add(ELECTIONS);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return names;
    }
}
