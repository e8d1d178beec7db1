package io.sluicemq.server;

import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.metadata.ReloadableConfig;
import io.sluicemq.metadata.config.ConfigKeyExplainer;
import io.sluicemq.metadata.config.EffectiveConfigWriter;
import io.sluicemq.metadata.config.ServerConfigKeys;
import io.sluicemq.metadata.config.format.ConfigException;
import io.sluicemq.metadata.config.format.ConfigSchemaWriter;
import io.sluicemq.metadata.config.format.YamlConfigReader;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Implements {@code sluicemq config}: inspects a configuration without starting a broker. */
public final class ConfigInspector {

    private ConfigInspector() {}

    /** Validates a configuration and the files it refers to. Returns 0 if valid, otherwise 2. */
    public static int check(ServeOptions options, PrintWriter out, PrintWriter err) {
        return read(options, err, loaded -> out.println(options.config() == null
                ? "No --config file given; the defaults, with command-line and environment overrides, are valid."
                : options.config() + " is valid."));
    }

    /** Returns the errors that {@link #check} would report for a file with this text. */
    public static List<ConfigProblem> problemsOf(String yaml) {
        List<ConfigProblem> problems = new ArrayList<>();
        try {
            new ReloadableConfig(null, StandaloneServer.OPTIONS, List.of(), ProductVersion.get())
                    .load(YamlConfigReader.read(yaml, "the configuration", ServerConfigKeys.ROOT, problems), problems);
            return List.of();
        } catch (ConfigException e) {
            return e.problems();
        }
    }

    /** Prints the effective configuration. Returns the same exit codes as {@link #check}. */
    public static int showEffective(ServeOptions options, PrintWriter out, PrintWriter err) {
        return read(options, err, loaded -> {
            out.print(EffectiveConfigWriter.of(loaded.settings(), StandaloneServer.OPTIONS));
            out.flush();
        });
    }

    /**
     * Returns the effective configuration for a third party to read. If it is invalid, returns the location and the
     * expectation of each problem, but not its message: after a typo, any quoted key or value can be part of a password.
     */
    public static String describeWithoutSecrets(ServeOptions options) {
        try {
            return EffectiveConfigWriter.of(StandaloneServer.source(options).read().settings(),
                    StandaloneServer.OPTIONS);
        } catch (ConfigException e) {
            StringBuilder text = new StringBuilder(
                    "The configuration is invalid. 'sluicemq config check' prints the details, which can quote secrets.\n");
            for (ConfigProblem each : e.problems()) {
                text.append(each.location()).append(": ").append(each.suggestion() != null
                        ? "did you mean '" + each.suggestion() + "'?"
                        : each.expected() != null ? "expected " + each.expected() : "invalid").append('\n');
            }
            return text.toString();
        }
    }

    /** Describes a key. Returns 2 if the key is unknown. */
    public static int explain(String key, PrintWriter out, PrintWriter err) {
        try {
            out.print(ConfigKeyExplainer.explain(key));
            out.flush();
            return 0;
        } catch (ConfigException e) {
            return e.report(err);
        }
    }

    /** Prints the JSON Schema of the configuration file. */
    public static int schema(PrintWriter out) {
        out.print(ConfigSchemaWriter.of(ServerConfigKeys.ROOT));
        out.flush();
        return 0;
    }

    private static int read(ServeOptions options, PrintWriter err, Consumer<ReloadableConfig.LoadedConfig> action) {
        try {
            action.accept(StandaloneServer.readIfFits(options));
            return 0;
        } catch (ConfigException e) {
            return e.report(err);
        }
    }
}
