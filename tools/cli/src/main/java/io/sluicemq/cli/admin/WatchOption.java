package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerUnreachableException;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.TerminalEscaper;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.function.ToIntFunction;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;

/** A picocli mixin for {@code --watch}. */
final class WatchOption {

    private static final String CLEAR_SCREEN = "\u001b[H\u001b[2J";
    private static final Duration INTERVAL = Duration.ofSeconds(2);

    @Spec(Target.MIXEE)
    private CommandSpec spec;

    @Option(names = {"-w", "--watch"}, order = 91, description = "Repeat every two seconds until Ctrl-C.")
    private boolean watch;

    ToIntFunction<HttpApiClient> repeat(ToIntFunction<HttpApiClient> print) {
        return watch ? api -> watch(api, print) : print;
    }

    /** Only the first failure ends the command: later, the broker may be restarting or electing a leader. */
    private int watch(HttpApiClient api, ToIntFunction<HttpApiClient> print) {
        PrintWriter out = spec.commandLine().getOut();
        for (boolean first = true; !out.checkError() && !Thread.currentThread().isInterrupted(); first = false) {
            out.print(InteractiveTerminal.isAttached() ? CLEAR_SCREEN : first ? "" : System.lineSeparator());
            out.flush();
            try {
                var _ = print.applyAsInt(api);
                api.reportPartial(spec.commandLine().getErr());
            } catch (BrokerUnreachableException | RequestFailedException e) {
                if (first && !Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                spec.commandLine().getErr().println(TerminalEscaper.escape(String.valueOf(e.getMessage())));
            }
            try {
                Thread.sleep(INTERVAL);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        return 0;
    }
}
