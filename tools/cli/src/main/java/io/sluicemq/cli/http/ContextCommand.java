package io.sluicemq.cli.http;

import io.sluicemq.base.FileErrorFormatter;
import io.sluicemq.cli.text.JsonYamlCodec;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/** {@code sluicemq context}: manages named connection settings. */
@Command(
        name = "context",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Save the connection settings of several brokers, and switch between them.",
        footer = {
            "",
            "  sluicemq context set prod --url https://mq.example:15672 --user ann",
            "  sluicemq get queues --context prod",
            "  sluicemq context use prod"
        })
public final class ContextCommand {

    private interface Action {
        void run(NamedContexts contexts) throws IOException, InvalidClientConfigException;
    }

    @Spec
    private CommandSpec spec;

    private final Function<String, @Nullable String> environment;

    public ContextCommand() {
        this(System::getenv);
    }

    ContextCommand(Function<String, @Nullable String> environment) {
        this.environment = environment;
    }

    @Command(name = "list", mixinStandardHelpOptions = true,
            description = "List the contexts; * marks the current one.",
            footer = {"", "  sluicemq context list"})
    int list() {
        return run(contexts -> {
            for (String name : contexts.names()) {
                spec.commandLine().getOut().println((name.equals(contexts.current()) ? "* " : "  ") + name + "  "
                        + contexts.read(name).getOrDefault("url", HttpClientConfigResolver.DEFAULT_URL));
            }
        });
    }

    @Command(name = "set", mixinStandardHelpOptions = true, description = "Create a context, or change its settings.",
            footer = {"", "  sluicemq context set prod --url https://mq.example:15672 --user ann"})
    int set(
            @Parameters(paramLabel = "NAME", description = "Letters, digits, - and _.") String name,
            @Mixin BrokerConnectionOptions options) {
        return run(contexts -> {
            if (!NamedContexts.isName(name)) {
                throw new InvalidClientConfigException("'" + name + "': expected letters, digits, - and _");
            }
            ObjectNode values = JsonYamlCodec.object();
            (contexts.exists(name) ? contexts.read(name) : Map.<String, String>of()).forEach(values::put);
            options.toContext().forEach(values::put);
            HttpClientConfigResolver.url(values.path("url").asString(HttpClientConfigResolver.DEFAULT_URL));
            contexts.write(contexts.fileOf(name), JsonYamlCodec.yaml(values) + "\n");
        });
    }

    @Command(name = "use", mixinStandardHelpOptions = true, description = "Make a context the current one.",
            footer = {"", "  sluicemq context use prod"})
    int use(@Parameters(paramLabel = "NAME", description = "A context, or default.") String name) {
        return run(contexts -> {
            contexts.read(name);
            contexts.write(contexts.currentFile(), name + "\n");
        });
    }

    @Command(name = "delete", mixinStandardHelpOptions = true, description = "Delete a context that is not current.",
            footer = {"", "  sluicemq context delete prod"})
    int delete(@Parameters(paramLabel = "NAME", description = "Context name.") String name) {
        return run(contexts -> {
            if (!contexts.exists(name) || name.equals(contexts.current())) {
                throw new InvalidClientConfigException("context '" + name + "' is the current one or does not exist");
            }
            Files.deleteIfExists(contexts.fileOf(name));
        });
    }

    private int run(Action action) {
        try {
            if (!(NamedContexts.of(environment) instanceof NamedContexts contexts)) {
                throw new InvalidClientConfigException("neither HOME nor XDG_CONFIG_HOME is set");
            }
            action.run(contexts);
            return 0;
        } catch (InvalidClientConfigException e) {
            throw new ParameterException(spec.commandLine(), e.getMessage());
        } catch (IOException e) {
            spec.commandLine().getErr().println(spec.qualifiedName() + ": " + FileErrorFormatter.describe(e));
            return BrokerConnectionOptions.EXIT_FAILED;
        }
    }
}
