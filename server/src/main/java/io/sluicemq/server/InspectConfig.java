package io.sluicemq.server;

import io.sluicemq.base.option.Problem;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.EffectiveConfig;
import io.sluicemq.server.config.Explanation;
import io.sluicemq.server.config.JsonSchema;
import io.sluicemq.server.config.ServerOptions;
import java.io.PrintWriter;

/** Implements {@code sluicemq config}: inspects a configuration without starting a broker. */
public final class InspectConfig {

    private static final int EXIT_USAGE = 2;

    private InspectConfig() {}

    /** Validates a configuration and the files it refers to. Returns 0 if valid, otherwise 2. */
    public static int check(ServeOptions options, PrintWriter out, PrintWriter err) {
        return read(options, err, reading -> out.println(options.config() == null
                ? "No --config file given; the defaults, with command-line and environment overrides, are valid."
                : options.config() + " is valid."));
    }

    /** Prints the effective configuration. Returns the same exit codes as {@link #check}. */
    public static int showEffective(ServeOptions options, PrintWriter out, PrintWriter err) {
        return read(options, err, reading -> {
            out.print(EffectiveConfig.of(reading.settings(), Serve.OPTIONS));
            out.flush();
        });
    }

    /** Describes a key. Returns 2 if the key is unknown. */
    public static int explain(String key, PrintWriter out, PrintWriter err) {
        try {
            out.print(Explanation.of(key));
            out.flush();
            return 0;
        } catch (ConfigException e) {
            return refuse(e, err);
        }
    }

    /** Prints the JSON Schema of the configuration file. */
    public static int schema(PrintWriter out) {
        out.print(JsonSchema.of(ServerOptions.ROOT));
        out.flush();
        return 0;
    }

    private interface Use {
        void of(ConfigSource.Reading reading);
    }

    private static int read(ServeOptions options, PrintWriter err, Use use) {
        try {
            use.of(Serve.source(options).read());
            return 0;
        } catch (ConfigException e) {
            return refuse(e, err);
        }
    }

    private static int refuse(ConfigException e, PrintWriter err) {
        e.problems().stream().map(Problem::toString).forEach(err::println);
        err.flush();
        return EXIT_USAGE;
    }
}
