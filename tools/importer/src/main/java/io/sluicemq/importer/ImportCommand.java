package io.sluicemq.importer;

import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code sluicemq import}: converts the configuration of another broker. */
@Command(
        name = "import",
        mixinStandardHelpOptions = true,
        description = "Convert the configuration of another broker.",
        footer = {
            "",
            "Reads the XML of Artemis, HornetQ, WildFly, ActiveMQ and Qpid, RabbitMQ's",
            "definitions and rabbitmq.conf, and .properties files with users, roles or",
            "placeholder values.",
            "Prints one configuration, and lists on standard error each setting that is",
            "approximated or not imported. Exit codes: 0 converted, 2 malformed input.",
            "",
            "  sluicemq import broker.xml > sluicemq.yaml"
        })
public final class ImportCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Parameters(paramLabel = "FILE", arity = "1..*", description = "Files to merge into one configuration.")
    private List<Path> files;

    @Override
    public Integer call() {
        ConfigImporter.Result result = ConfigImporter.convert(files);
        PrintWriter out = spec.commandLine().getOut();
        PrintWriter err = spec.commandLine().getErr();
        out.print(result.yaml());
        out.flush();
        ImportNote.Impact previous = null;
        for (ImportNote note : result.notes()) {
            if (!result.failed() && note.impact() != previous) {
                previous = note.impact();
                err.println(previous.heading());
            }
            err.println(note);
        }
        result.clientSettings().forEach(err::println);
        err.flush();
        return result.failed() ? ExitCode.USAGE : ExitCode.OK;
    }
}
