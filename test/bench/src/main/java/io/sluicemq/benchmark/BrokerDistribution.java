package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A broker distribution ({@code bin.tar.gz}) that is downloaded from Maven Central and cached. */
record BrokerDistribution(String group, String artifact, String version) {

    private static final Duration FETCH_TIMEOUT = Duration.ofMinutes(15);
    private static final String PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1";

    static Path cache() {
        String chosen = System.getenv("SLUICEMQ_PEERS");
        return chosen == null || chosen.isBlank()
                ? Path.of(System.getProperty("user.home"), ".cache", "sluicemq-peers")
                : Path.of(chosen).toAbsolutePath();
    }

    /** Returns the unpacked directory, downloading the archive if necessary. */
    Path unpacked(ProcessSandbox sandbox, Path checkout) throws BenchmarkTargetException, InterruptedException {
        Path home = cache().resolve(artifact + "-" + version + "-unpacked");
        if (Files.isDirectory(home)) {
            return home;
        }
        try {
            Files.createDirectories(cache());
            String file = artifact + "-" + version + "-bin.tar.gz";
            Path archive = cache().resolve(file);
            if (!Files.exists(archive)) {
                fetch(sandbox, checkout, file, archive);
            }
            // Unpack, then rename, so that an interrupted run leaves no partial installation.
            Path staging = Files.createTempDirectory(cache(), artifact + "-");
            sandbox.run(
                    "unpack " + artifact,
                    staging,
                    Map.of(),
                    Duration.ofMinutes(5),
                    List.of("tar", "xzf", archive.toString()));
            Files.move(staging, home, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new BenchmarkTargetException("cannot unpack " + artifact + " into " + cache() + ": " + e.getMessage(),
                    e);
        }
        return home;
    }

    private void fetch(ProcessSandbox sandbox, Path checkout, String file, Path archive)
            throws BenchmarkTargetException, IOException, InterruptedException {
        runDependencyGoal(sandbox, checkout, "copy",
                "-Dartifact=" + group + ":" + artifact + ":" + version + ":tar.gz:bin",
                "-DoutputDirectory=" + sandbox.directory(),
                "-Dmdep.useBaseVersion=true");
        Path staging = Files.createTempFile(archive.getParent(), artifact, ".part");
        Files.move(sandbox.directory().resolve(file), staging, StandardCopyOption.REPLACE_EXISTING);
        Files.move(staging, archive, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Runs a goal of the Maven dependency plugin in the sandbox's directory. */
    static void runDependencyGoal(ProcessSandbox sandbox, Path checkout, String goal, String... options)
            throws BenchmarkTargetException, InterruptedException {
        Path wrapper = checkout.resolve("mvnw");
        List<String> command = new ArrayList<>(
                List.of(Files.isExecutable(wrapper) ? wrapper.toString() : "mvn", "-q", "-B", PLUGIN + ":" + goal));
        command.addAll(List.of(options));
        sandbox.run("download with Maven", sandbox.directory(), Map.of(), FETCH_TIMEOUT, command);
    }
}
