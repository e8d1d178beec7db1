package io.sluicemq.peers;

import com.rabbitmq.client.amqp.Environment;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import io.sluicemq.peers.ProgramComparison.Verdict;
import io.sluicemq.peers.SurfaceDifference.Mismatch;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** The clients {@code rabbitmq_amqp10} and {@code rabbitmq_http} of {@link DifferentialCampaign}. */
final class SurfaceComparison implements AutoCloseable {

    private static final int RUNS = 3;
    /** RabbitMQ samples its statistics once per second at best. */
    private static final Duration PATIENCE = Duration.ofSeconds(4);
    private static final String CURRENT_STATISTICS = """
            collect_statistics_interval = 1000
            management.db_cache_multiplier = 0
            management.sample_retention_policies.global.minute = 1
            management.sample_retention_policies.basic.minute = 1
            management.sample_retention_policies.detailed.10 = 1
            """;

    private final RabbitMqSurface surface;
    private final ManagedBroker ours;
    private final ManagedBroker theirs;
    private final Duration patience;
    private final boolean verbose;
    private final Environment environment = new AmqpEnvironmentBuilder().build();
    private final AtomicInteger virtualHosts = new AtomicInteger(1000);
    private final AtomicInteger comparedSteps = new AtomicInteger();
    private final AtomicInteger generatedSteps = new AtomicInteger();
    private final Map<String, Integer> programsByArea = new ConcurrentSkipListMap<>();
    private final Set<String> reportedKinds = ConcurrentHashMap.newKeySet();

    SurfaceComparison(RabbitMqSurface surface, ManagedBroker ours, ManagedBroker theirs, Duration patience,
            boolean verbose) throws Exception {
        this.surface = surface;
        this.ours = ours;
        this.theirs = theirs;
        this.patience = patience;
        this.verbose = verbose;
        surface.differences().forEach(each -> programsByArea.put(each.area(), 0));
        for (ManagedBroker broker : List.of(ours, theirs)) {
            broker.createUsers();
            for (String tag : HttpProgramRun.TAGS) {
                broker.createUser(tag, tag);
            }
        }
    }

    /** Runs the seeds on SluiceMQ and a new RabbitMQ, and prints the undocumented differences. */
    static void compare(RabbitMqSurface surface, ManagedBroker ours, List<Long> seeds, int threads, boolean verbose,
            Consumer<Verdict> verdicts) throws Exception {
        RabbitMqPeer peer = new RabbitMqPeer("classic", "amqp-0-9-1");
        boolean http = surface == RabbitMqSurface.RABBITMQ_HTTP;
        peer.setParameter("quorum_tick_interval", http ? 1000 : 5000);
        try (SurfaceComparison comparison = new SurfaceComparison(surface, ours, ManagedBroker.startRabbitMq(peer,
                "rabbitmq_management", http ? CURRENT_STATISTICS : ManagedBroker.NO_STATISTICS), PATIENCE, verbose)) {
            BrokerPair.runAll(seeds.stream().<Runnable>map(seed -> () -> verdicts.accept(comparison.judge(seed)))
                    .toList(), threads);
            System.out.printf("Compared %s of %s steps. Programs by documented difference: %s%n",
                    comparison.comparedSteps, comparison.generatedSteps, comparison.programsByArea);
        } finally {
            peer.stop();
        }
    }

    /** A difference depends on timing if a further run of the program has none. */
    Verdict judge(long seed) {
        List<WireStep> program = surface.generate(seed);
        String command = ": test/run differential --clients " + surface.name().toLowerCase(Locale.ROOT)
                + " --programs 1 --verbose --seed " + seed;
        generatedSteps.addAndGet(program.size());
        for (int number = 1; number <= RUNS; number++) {
            try {
                SurfaceLockstep run = run(program);
                if (run.undocumented.isEmpty()) {
                    comparedSteps.addAndGet(run.steps.size());
                    run.areas.forEach(area -> programsByArea.merge(area, 1, Integer::sum));
                    return number > 1 ? Verdict.TIMING : run.areas.isEmpty() ? Verdict.EQUAL : Verdict.DELIBERATE;
                }
                report(command, run, number == RUNS);
            } catch (Exception e) { // the AMQP 1.0 client has a fixed timeout of ten seconds
                System.out.println("Error" + command + "\n  " + e);
            }
        }
        System.out.println(Verdict.DIFFERENT + command);
        return Verdict.DIFFERENT;
    }

    /** Until the last run of a program, prints only the first mismatch of each kind. */
    private void report(String command, SurfaceLockstep run, boolean last) {
        List<String> mismatches = run.undocumented.stream().filter(each -> reportedKinds.add(each.kind()) || last)
                .map(Mismatch::toString).toList();
        if (!mismatches.isEmpty()) {
            System.out.println("Mismatch" + command + "\n" + String.join("\n", mismatches)
                    + (verbose ? "\n  | " + String.join("\n  | ", run.steps) : ""));
        }
    }

    /** Both brokers use the same name for the virtual host, because errors quote it. */
    private SurfaceLockstep run(List<WireStep> program) throws Exception {
        String virtualHost = "program" + virtualHosts.incrementAndGet();
        SurfaceRun actual = open(ours, virtualHost);
        SurfaceRun expected = open(theirs, virtualHost);
        try {
            return new SurfaceLockstep(actual, expected, surface.differences(), patience).execute(program);
        } finally {
            actual.close();
            expected.close();
            ours.send("DELETE", "vhosts/" + virtualHost, Map.of());
            theirs.send("DELETE", "vhosts/" + virtualHost, Map.of());
        }
    }

    private SurfaceRun open(ManagedBroker broker, String virtualHost) throws Exception {
        broker.createVirtualHost(virtualHost);
        return surface == RabbitMqSurface.RABBITMQ_HTTP
                ? new HttpProgramRun(broker, virtualHost)
                : new Amqp10ProgramRun(environment, broker, virtualHost);
    }

    @Override
    public void close() {
        environment.close();
    }
}
