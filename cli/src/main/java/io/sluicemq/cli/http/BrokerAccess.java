package io.sluicemq.cli.http;

import io.sluicemq.cli.text.Printable;
import java.io.Console;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.function.ToIntFunction;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;

/** A picocli mixin with the connection options and error reporting shared by the HTTP commands. */
public final class BrokerAccess {

    public static final int EXIT_REFUSED = 1;

    public static final int EXIT_UNREACHABLE = 3;

    /** These options are identified by their {@code order} range. */
    private static final int FIRST = 100;

    private static final int OPTIONS = 6;

    @Spec(Target.MIXEE)
    private CommandSpec spec;

    @Option(names = "--url", paramLabel = "URL", order = FIRST,
            description = "HTTP API URL (default: SLUICEMQ_URL, or " + AccessSource.DEFAULT_URL + ").")
    private String url;

    @Option(names = "--user", paramLabel = "NAME", order = FIRST + 1,
            description = "User name (default: SLUICEMQ_USER, or guest).")
    private String user;

    @Option(names = "--password-file", paramLabel = "FILE", order = FIRST + 2,
            description = "File containing the password (default: SLUICEMQ_PASSWORD, or a prompt).")
    private Path passwordFile;

    @Option(names = "--vhost", paramLabel = "VHOST", order = FIRST + 3,
            description = "Virtual host (default: SLUICEMQ_VHOST, or /).")
    private String virtualHost;

    @Option(names = "--ca", paramLabel = "FILE", order = FIRST + 4,
            description = "PEM file of trusted CA certificates (default: SLUICEMQ_CA, or the JVM trust store).")
    private Path ca;

    @Option(names = "--context", paramLabel = "FILE", order = FIRST + 5,
            description = {"File with connection settings (default:", "~/.config/sluicemq/cli.yaml)."})
    private Path context;

    /** Returns whether the option belongs to this mixin. */
    public static boolean isOne(OptionSpec option) {
        return option.order() >= FIRST && option.order() < FIRST + OPTIONS;
    }

    /** Returns whether the command line selects a broker. */
    public boolean isSaid() {
        return url != null || context != null;
    }

    /** Runs {@code work} with a client, reports any failure, and returns the exit code. */
    public int ask(ToIntFunction<Api> work) {
        PrintWriter err = spec.commandLine().getErr();
        try (Api api = new Api(access())) {
            return work.applyAsInt(api);
        } catch (ApiRefused e) {
            err.println(spec.qualifiedName() + ": " + Printable.text(e.getMessage()));
            return EXIT_REFUSED;
        } catch (ApiUnreachable e) {
            err.println(spec.qualifiedName() + ": " + Printable.text(e.getMessage()));
            e.hints().forEach(hint -> err.println("  " + hint));
            return EXIT_UNREACHABLE;
        } finally {
            spec.commandLine().getOut().flush();
            err.flush();
        }
    }

    private Access access() {
        try {
            return new AccessSource(System::getenv, BrokerAccess::typed)
                    .find(new AccessSource.Said(url, user, passwordFile, virtualHost, context, ca));
        } catch (WrongAccess e) {
            throw new ParameterException(spec.commandLine(), e.getMessage());
        }
    }

    private static String typed(String name) {
        Console console = System.console();
        if (console == null || !console.isTerminal()) {
            return null;
        }
        char[] typed = console.readPassword("Password for %s: ", Printable.text(name));
        return typed == null ? null : new String(typed);
    }
}
