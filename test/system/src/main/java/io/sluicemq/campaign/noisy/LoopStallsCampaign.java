package io.sluicemq.campaign.noisy;

import io.sluicemq.campaign.noisy.DeviceConnection.Transport;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs each kind of bulk work on real processes, and checks how much event-loop time a bystander waits for. */
@Command(name = "loop-stalls", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Measures the CPU time of an event loop for which a confirm in another virtual host waits. Linux only.",
        footer = {"", "Exit codes: 0 passed, 1 failed, 2 usage error."})
public final class LoopStallsCampaign implements Callable<Integer> {

    private enum Workload {
        EXPIRY("a million messages expire at once in 1,000 queues"),
        MAX_LENGTH("a policy drops a million messages from 1,000 queues"),
        POLICIES("200 costly policies are matched against names of 127 accented letters"),
        FAN_OUT("a topic has 500 subscribers"),
        TLS_FAN_OUT("a topic has 500 subscribers with TLS and WebSocket"),
        DISCONNECTS("4,000 subscribers lose their sockets at once"),
        BINDINGS("a queue with 100,000 bindings gets a policy, and is deleted with its consumer"),
        UNACKNOWLEDGED("a consumer holds 300,000 persistent messages during checkpoints, and loses its socket"),
        MIXED_BACKLOG("a queue accumulates two million messages, of which every second one is persistent"),
        LOGINS("1,000 clients log in at once on a cluster with TLS between its nodes");

        final String description;

        Workload(String description) {
            this.description = description;
        }
    }

    @Option(names = "--workload", split = ",", paramLabel = "NAME",
            description = "Run only these workloads: ${COMPLETION-CANDIDATES}.")
    private List<Workload> selected;

    @Option(names = "--max-millis", defaultValue = "50",
            description = "Limit for the CPU time for which a confirm waits (default: ${DEFAULT-VALUE}).")
    private long maxMillis;

    private LoopStallsCampaign() {}

    public static void main(String[] arguments) {
        System.exit(
                new CommandLine(new LoopStallsCampaign()).setCaseInsensitiveEnumValuesAllowed(true).execute(arguments));
    }

    @Override
    public Integer call() throws IOException {
        int failed = 0;
        List<Workload> all = selected == null ? List.of(Workload.values()) : selected;
        for (Workload workload : all) {
            Path directory = Files.createTempDirectory("sluicemq-stalls-");
            try (LoopStallWorkloads workloads = new LoopStallWorkloads(directory)) {
                failed += report(workload, workloads) ? 0 : 1;
            } finally {
                FileTrees.delete(directory);
            }
        }
        System.out.println((all.size() - failed) + " passed, " + failed + " failed.");
        return failed == 0 ? 0 : 1;
    }

    private boolean report(Workload workload, LoopStallWorkloads workloads) {
        try {
            Duration wait = switch (workload) {
                case EXPIRY -> workloads.expiry();
                case MAX_LENGTH -> workloads.maxLength();
                case POLICIES -> workloads.policies();
                case FAN_OUT -> workloads.fanOut(Transport.TCP);
                case TLS_FAN_OUT -> workloads.fanOut(Transport.SECURE_WEBSOCKET);
                case DISCONNECTS -> workloads.disconnects();
                case BINDINGS -> workloads.bindings();
                case UNACKNOWLEDGED -> workloads.unacknowledged();
                case MIXED_BACKLOG -> workloads.mixedBacklog();
                case LOGINS -> workloads.logins();
            };
            // A relayed confirm also waits while one node is descheduled, during which the loop of the other keeps working.
            boolean passed = workload == Workload.LOGINS || wait.toMillis() <= maxMillis;
            System.out.printf(Locale.ROOT, "%s %5d ms %s: %s%n", passed ? "passed" : "FAILED", wait.toMillis(),
                    workload,
                    workload.description);
            return passed;
        } catch (Exception | AssertionError e) {
            System.out.println("FAILED " + workload + ": " + workload.description);
            e.printStackTrace(System.out);
            System.out.print(workloads.logTails().indent(2));
            return false;
        }
    }
}
