package io.sluicemq.crash;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Injects seeded faults into copies of a few data directories and runs a {@link CorruptionTrial} on each. */
@Command(name = "corruption", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Corrupts data directories and verifies detection, quarantine and repair.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class CorruptionCampaign implements Callable<Integer> {

    @Option(names = "--faults", defaultValue = "2000", description = "Number of faults (default: ${DEFAULT-VALUE}).")
    private int faults;

    @Option(names = "--seed", description = "Random seed (default: random, and printed).")
    private long seed = System.nanoTime();

    private final PrintStream out;
    private final CrashReport findings = new CrashReport();

    CorruptionCampaign(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) {
        // The brokers would log every injected fault.
        ((Logger) LoggerFactory.getLogger("io.sluicemq")).setLevel(Level.OFF);
        System.exit(new CommandLine(new CorruptionCampaign(System.out)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Path dir = Files.createTempDirectory("sluicemq-corruption-");
        out.println("Running in " + dir + "; to repeat: test/run corruption --faults " + faults + " --seed " + seed);
        run(dir, new Random(seed));
        findings.print(out);
        if (findings.faultCount() > 0) {
            out.println("The directories that failed are in " + dir);
            return 1;
        }
        out.println("Every intact message was recovered, and no body was wrong.");
        FileTrees.delete(dir);
        return 0;
    }

    private void run(Path dir, Random random) throws IOException, InterruptedException, TimeoutException {
        List<CorruptionTemplate> templates =
                new ArrayList<>(CorruptionTemplate.create(dir.resolve("template"), new Random(random.nextLong())));
        templates.addAll(CorruptionTemplate.createIndexed(dir.resolve("indexed"), new Random(random.nextLong())));
        for (int i = 0; i < faults && findings.faultCount() < 10; i++) {
            InjectedFault fault =
                    InjectedFault.random(templates.get(i % templates.size()), new Random(random.nextLong()));
            findings.count("fault: " + fault.kind());
            findings.count("file: " + fault.file().replaceAll("[0-9a-f]{16}", "*"));
            if (fault.template().image().isRecycled(fault.file())) {
                findings.count("faults in a recycled segment");
            }
            if (fault.destroyedRecords().stream().anyMatch(DirectoryImage.StoredRecord::chunk)) {
                findings.count("faults that destroyed a chunk");
            }
            if (fault.destroysIndexBlock()) {
                findings.count("faults that destroyed an index block"
                        + (fault.destroysIndexBlockAndMirror() ? " and its mirror" : ""));
            }
            try {
                findings.count(
                        "outcome: " + new CorruptionTrial(fault, dir.resolve("data")).run(random.nextInt(3) == 0));
            } catch (IOException | TimeoutException | RuntimeException e) {
                findings.fault("fault-" + i + ", " + fault + ": " + e);
                out.println("fault-" + i + " failed: " + e);
                fault.result().writeTo(dir.resolve("fault-" + i));
            }
            if ((i + 1) % 200 == 0) {
                out.println((i + 1) + " of " + faults + " faults");
            }
        }
    }
}
