package io.sluicemq.hostile.fuzz;

import com.code_intelligence.jazzer.Jazzer;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs Jazzer on {@link JazzerEntryPoint}. Jazzer exits the JVM, with code 77 after a finding. */
@Command(name = "test/run jazzer", mixinStandardHelpOptions = true, showDefaultValues = true,
        description = "Fuzzes the network decoders with coverage guidance.")
public final class JazzerCampaign implements Callable<Void> {

    @Option(names = "--seconds", description = "Total duration.")
    int seconds = 120;

    @Option(names = "--targets", description = "Part of the target names, such as amqp10, message or codec.")
    String targets = "";

    @Option(names = "--findings", description = "Number of distinct findings after which to stop.")
    int findings = 1;

    @Option(names = "--directory", description = "Keeps the corpus between runs.")
    Path directory = Path.of("target", "jazzer");

    public static void main(String[] args) {
        System.exit(new CommandLine(new JazzerCampaign()).execute(args));
    }

    @Override
    public Void call() throws IOException, InterruptedException {
        Path corpus = Files.createDirectories(directory.resolve("corpus" + targets));
        System.setProperty(JazzerEntryPoint.TARGETS_PROPERTY, targets);
        System.setProperty(JazzerEntryPoint.CORPUS_PROPERTY, corpus.toString());
        Jazzer.main(new String[] {
            "--target_class=" + JazzerEntryPoint.class.getName(),
            "--instrumentation_includes=" + String.join(File.pathSeparator,
                    "io.sluicemq.protocol.**", "io.sluicemq.selector.**", "io.sluicemq.security.**",
                    "io.sluicemq.transport.websocket.**"),
            "--custom_hook_includes=io.sluicemq.protocol.**" + File.pathSeparator + "io.sluicemq.selector.**",
            "--keep_going=" + findings,
            "--reproducer_path=" + directory,
            "-artifact_prefix=" + directory + File.separator,
            "-max_total_time=" + seconds,
            "-max_len=4096",
            "-timeout=300", // the first inputs include the instrumentation of every class
            corpus.toString()
        });
        return null;
    }
}
