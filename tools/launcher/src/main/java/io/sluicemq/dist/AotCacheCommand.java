package io.sluicemq.dist;

import io.sluicemq.cli.CliCommand;
import io.sluicemq.server.ServeOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.URISyntaxException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;

/**
 * {@code sluicemq aot-cache}: runs a temporary broker to record an AOT cache (JEP 483 and 514), which halves the
 * startup time of {@code bin/sluicemq}.
 */
@Command(
        name = "aot-cache",
        description = "Create a JVM ahead-of-time cache for faster startup.",
        footer = {
            "",
            "Starts a temporary broker and writes lib/sluicemq.aot (about 40 MB). Run it again after upgrading",
            "SluiceMQ or Java: the JVM ignores a stale cache. Delete the file to disable the cache.",
            "Exit codes: 0 success, 1 failure."
        })
final class AotCacheCommand extends CliCommand {

    /** {@code bin/sluicemq} looks for this file in {@code lib}. */
    private static final String CACHE = "sluicemq.aot";

    private static final long TIMEOUT_SECONDS = 120;

    @Override
    public Integer call() throws IOException, InterruptedException, URISyntaxException {
        Path jar = Path.of(Main.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        if (!Files.isRegularFile(jar)) {
            return fail("not running from an installed distribution: " + jar + " is not a file");
        }
        Path cache = jar.resolveSibling(CACHE);
        try (TemporaryDirectory dir = TemporaryDirectory.create("sluicemq-prepare")) {
            Path temp = Files.createTempFile(jar.getParent(), CACHE, ".new");
            try {
                return create(jar, temp, cache, dir.path());
            } finally {
                Files.deleteIfExists(temp);
                Files.deleteIfExists(Path.of(temp + ".config")); // the JVM deletes its recording only on success
            }
        } catch (AccessDeniedException e) {
            return fail("no write permission for " + jar.getParent());
        }
    }

    private int create(Path jar, Path temp, Path cache, Path dir) throws IOException, InterruptedException {
        Path log = dir.resolve("log");
        ProcessBuilder builder = new ProcessBuilder(command(jar, temp, dir)).redirectError(log.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("SLUICEMQ__")); // the real broker's settings
        builder.environment().remove(ServeOptions.CONFIG_VARIABLE);
        Process process = builder.start();
        try (BufferedReader out = process.inputReader()) {
            String ready = out.readLine();
            process.toHandle().destroy();
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                return fail("timed out after " + TIMEOUT_SECONDS + " s; run the command again when the load is lower");
            }
            if (ready == null || Files.size(temp) == 0) {
                return fail("the temporary broker did not produce an AOT cache; its log:\n" + Files.readString(log));
            }
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly); // a second JVM assembles the cache
            process.destroyForcibly();
        }
        Files.setPosixFilePermissions(temp, Files.getPosixFilePermissions(jar));
        Files.move(temp, cache, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        out().println("Created " + cache + " (" + (Files.size(cache) >> 20) + " MiB) for Java " + Runtime.version());
        return 0;
    }

    /** Reuses this JVM's options, because a cache is valid only with compatible options. */
    private static List<String> command(Path jar, Path temp, Path dir) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-XX:AOTCacheOutput=" + temp);
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(argument -> !argument.startsWith("-XX:AOT"))
                .forEach(command::add);
        command.addAll(
                List.of("-jar", jar.toString(), "serve", "--port", "0", "--set", "http.port=0", "--data",
                        dir.resolve("data").toString()));
        return command;
    }

    private int fail(String reason) {
        err().println(spec.qualifiedName() + ": " + reason);
        return 1;
    }
}
