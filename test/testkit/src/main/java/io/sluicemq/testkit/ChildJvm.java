package io.sluicemq.testkit;

import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Launches a main class with this JVM's Java and class path, and reads its responses from standard output. */
public final class ChildJvm {

    /** Disables the optimizing compiler, which costs a short-lived JVM more than it saves. Not for benchmarks. */
    public static final String QUICK_JIT = "-XX:TieredStopAtLevel=1";

    /** Distinguishes responses from the JVM's own output. */
    private static final String RESPONSE_PREFIX = "= ";

    /** The options with which the build limits compilation. A child inherits them. */
    private static final Pattern JIT_OPTION = Pattern.compile("-XX:(TieredStopAtLevel|\\w*Inline\\w*)=\\d+");

    private ChildJvm() {}

    public static ProcessBuilder builder(List<String> jvmOptions, Class<?> mainClass, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow"));
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(JIT_OPTION.asMatchPredicate())
                .forEach(command::add);
        command.addAll(jvmOptions);
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), mainClass.getName()));
        command.addAll(arguments);
        return new ProcessBuilder(command);
    }

    /** Called in the child to send a one-line response to the parent. */
    public static void respond(Object value) {
        System.out.println(RESPONSE_PREFIX + value);
    }

    /** Returns the child's next response, or null if it has exited. */
    public static String readResponse(BufferedReader output) throws IOException {
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            if (line.startsWith(RESPONSE_PREFIX)) {
                return line.substring(RESPONSE_PREFIX.length());
            }
        }
        return null;
    }
}
