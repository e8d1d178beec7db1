package io.sluicemq.campaign.permissions;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.Callable;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Checks that nobody writes, reads, deletes or lists beyond their permissions; see {@link PermissionModel}. */
@Command(name = "permissions", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Runs random operations with hostile names and arguments as users with random permissions,"
                + " over every protocol and HTTP, and checks the results against a model of the access rules.",
        footer = {"", "Exit codes: 0 passed, 1 failed, 2 usage error."})
public final class PermissionsCampaign implements Callable<Integer> {

    /** A longer round would permit so many routes that the model could explain almost any delivery. */
    private static final int OPERATIONS_PER_ROUND = 500;

    @Option(names = "--operations", defaultValue = "100000",
            description = "Operations, in rounds of " + OPERATIONS_PER_ROUND + " (default: ${DEFAULT-VALUE}).")
    private int operations;

    @Option(names = "--seed", description = "Seed of the first round (default: the current time).")
    private long seed = System.currentTimeMillis();

    private final PrintStream out;

    public PermissionsCampaign(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) {
        // The broker and the clients would log every refusal.
        for (String name : List.of("audit", "org.apache", "com.rabbitmq")) {
            ((Logger) LoggerFactory.getLogger(name)).setLevel(Level.OFF);
        }
        System.exit(new CommandLine(new PermissionsCampaign(System.out)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        out.printf("To repeat: --seed %d. To repeat one round: --seed SEED --operations %d%n", seed,
                OPERATIONS_PER_ROUND);
        PermissionResults results = new PermissionResults(out);
        for (int done = 0; done < operations; done += OPERATIONS_PER_ROUND) {
            new PermissionRound(seed + done / OPERATIONS_PER_ROUND, results)
                    .run(Math.min(OPERATIONS_PER_ROUND, operations - done));
        }
        return results.report() ? 0 : 1;
    }
}
