package io.sluicemq.dist;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.lang.management.ManagementFactory;
import java.net.URISyntaxException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * {@code sluicemq aot-cache}: runs a temporary broker to record an AOT cache (JEP 483 and 514), which halves the
 * startup time of {@code bin/sluicemq}.
 */
@Command(
        name = "prepare",
        mixinStandardHelpOptions = true,
        description = "Create a JVM ahead-of-time cache for faster startup.",
        footer = {
            "",
            "Starts a temporary broker and writes lib/sluicemq.aot (about 40 MB). Run it again after upgrading",
            "SluiceMQ or Java: the JVM ignores a stale cache. Delete the file to disable the cache.",
            "Exit codes: 0 success, 1 failure."
        })
final class PrepareCommand implements Callable<Integer> {

    /** {@code bin/sluicemq} looks for this file in {@code lib}. */
    private static final String CACHE = "sluicemq.aot";

    private static final long LIMIT_SECONDS = 120;

    @Spec
    private CommandSpec spec;

    @Override
    public Integer call() throws IOException, InterruptedException, URISyntaxException {
        Path jar = Path.of(Main.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        if (!Files.isRegularFile(jar)) {
            return fail("not running from an installed distribution: " + jar + " is not a file");
        }
        Path cache = jar.resolveSibling(CACHE);
        Path folder = Files.createTempDirectory("sluicemq-prepare");
        try {
            Path made = Files.createTempFile(jar.getParent(), CACHE, ".new");
            try {
                return make(jar, made, cache, folder);
            } finally {
                Files.deleteIfExists(made);
            }
        } catch (AccessDeniedException e) {
            return fail("no write permission for " + jar.getParent());
        } finally {
            delete(folder);
        }
    }

    private int make(Path jar, Path made, Path cache, Path folder) throws IOException, InterruptedException {
        Path log = folder.resolve("log");
        Process process = new ProcessBuilder(command(jar, made, folder)).redirectError(log.toFile()).start();
        try (BufferedReader out = process.inputReader()) {
            String ready = out.readLine();
            process.toHandle().destroy();
            if (ready == null || !process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS) || Files.size(made) == 0) {
                return fail("the temporary broker did not produce an AOT cache; its log:\n" + Files.readString(log));
            }
        } finally {
            process.destroyForcibly();
        }
        Files.setPosixFilePermissions(made, Files.getPosixFilePermissions(jar));
        Files.move(made, cache, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        PrintWriter out = spec.commandLine().getOut();
        out.println("Created " + cache + " (" + (Files.size(cache) >> 20) + " MiB) for Java " + Runtime.version());
        return 0;
    }

    /** Reuses this JVM's options, because a cache is valid only with compatible options. */
    private static List<String> command(Path jar, Path made, Path folder) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-XX:AOTCacheOutput=" + made);
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(argument -> !argument.startsWith("-XX:AOT"))
                .forEach(command::add);
        command.addAll(
                List.of("-jar", jar.toString(), "serve", "--port", "0", "--set", "http.port=0", "--data",
                        folder.resolve("data").toString()));
        return command;
    }

    private int fail(String why) {
        spec.commandLine().getErr().println(spec.qualifiedName() + ": " + why);
        return 1;
    }

    private static void delete(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path each : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(each);
            }
        }
    }
}
