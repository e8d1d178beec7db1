package io.sluicemq.benchmark;

import io.sluicemq.cli.UsageErrorHandler;
import io.sluicemq.testkit.FreePorts;
import jakarta.jms.Destination;
import jakarta.jms.JMSConsumer;
import jakarta.jms.JMSContext;
import jakarta.jms.Queue;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.apache.qpid.jms.JmsConnectionFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * {@code test/run selectors}: measures whether the broker's CPU time grows with the number of selectors or with the
 * backlog. The small and the large case take turns on one broker, with Qpid JMS and persistent messages.
 */
@Command(name = "selectors", description = "Measure the CPU time of many selectors and of searches in a backlog.",
        footer = {"", "Exit code: 0 on success, 1 if a run fails or misses a target, 2 on usage errors."})
public final class SelectorBenchmark implements Callable<Integer> {

    private static final int SUBSCRIBERS = 2000;
    private static final int STALE_REPLIES = 200_000;
    private static final int IN_FLIGHT = 500;
    private static final int MESSAGES_PER_REPLY = 20;
    private static final int WARM_UP_ROUNDS = 3;
    private static final double MAX_RATIO = 3;

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(names = "--rounds", paramLabel = "N", defaultValue = "5",
            description = "Samples of each case (default: ${DEFAULT-VALUE}).")
    private int rounds;

    @Option(names = "--messages", paramLabel = "N", defaultValue = "10000",
            description = "Messages per sample; a twentieth as many replies (default: ${DEFAULT-VALUE}).")
    private int messages;

    private final BridgeResults results = new BridgeResults(System.out);

    private int lastReply;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SelectorBenchmark())
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (rounds < 1 || messages < SUBSCRIBERS) {
            throw new CommandLine.ParameterException(new CommandLine(this),
                    "--rounds must be positive, and --messages at least " + SUBSCRIBERS);
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        SluiceMqTarget target =
                new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
            target.prepare(sandbox);
            try (BridgedSluiceMq broker =
                    new BridgedSluiceMq(target, sandbox, FreePorts.next(), "-Xmx512m", "");
                    JMSContext jms = new JmsConnectionFactory("guest", "guest",
                            "amqp://127.0.0.1:" + broker.port() + "?jms.forceAsyncSend=true").createContext()) {
                broker.declare(List.of("one", "many", "empty", "stale"));
                results.table("Case", "CPU of the small case, us", "CPU of the large case, us", "Ratio");
                compare(broker, "A topic with 1 and 2,000 subscribers", messages,
                        subscribers(jms, jms.createTopic("t.one"), 1),
                        subscribers(jms, jms.createTopic("t.many"), SUBSCRIBERS));
                compare(broker, "A queue with 1 and 2,000 consumers", messages,
                        subscribers(jms, jms.createQueue("one"), 1),
                        subscribers(jms, jms.createQueue("many"), SUBSCRIBERS));
                compare(broker, "A reply behind 0 and 200,000 others", messages / MESSAGES_PER_REPLY,
                        replies(jms, jms.createQueue("empty"), 0),
                        replies(jms, jms.createQueue("stale"), STALE_REPLIES));
            }
        } catch (BenchmarkTargetException e) {
            results.require(false, "the run failed: " + e.getMessage());
        }
        return results.finish();
    }

    private void compare(BridgedSluiceMq broker, String name, int operations, Runnable small, Runnable large) {
        List<Double> smallMicros = new ArrayList<>();
        List<Double> largeMicros = new ArrayList<>();
        for (int round = -WARM_UP_ROUNDS; round < rounds; round++) {
            long start = broker.cpuNanos();
            small.run();
            long middle = broker.cpuNanos();
            large.run();
            if (round >= 0) {
                smallMicros.add((middle - start) / 1e3 / operations);
                largeMicros.add((broker.cpuNanos() - middle) / 1e3 / operations);
            }
        }
        double ratio = BridgeResults.median(largeMicros) / BridgeResults.median(smallMicros);
        results.row(name, Math.round(BridgeResults.median(smallMicros)), Math.round(BridgeResults.median(largeMicros)),
                String.format(Locale.ROOT, "%.2f", ratio));
        results.require(ratio <= MAX_RATIO, name + ": at most " + MAX_RATIO + " times the CPU time");
    }

    /** Returns a load in which each message matches the next subscriber. */
    private Runnable subscribers(JMSContext jms, Destination destination, int count) {
        List<JMSConsumer> consumers = new ArrayList<>();
        while (consumers.size() < count) {
            JMSContext session = jms.createContext(JMSContext.AUTO_ACKNOWLEDGE); // a session has at most 1,024 links
            for (int i = 0; i < 1000 && consumers.size() < count; i++) {
                consumers.add(session.createConsumer(destination, "k = 'v" + consumers.size() + "'"));
            }
        }
        return () -> {
            for (int i = 0; i < messages + IN_FLIGHT; i++) {
                if (i < messages) {
                    jms.createProducer().setProperty("k", "v" + i % count).send(destination, "message");
                }
                if (i >= IN_FLIGHT) {
                    receive(consumers.get((i - IN_FLIGHT) % count));
                }
            }
        };
    }

    /** Returns a load that opens a consumer for each reply after the reply was sent. */
    private Runnable replies(JMSContext jms, Queue queue, int stale) {
        for (int i = 0; i < stale; i++) {
            jms.createProducer().setJMSCorrelationID("stale-" + i).send(queue, "reply");
        }
        return () -> {
            for (int i = 0; i < messages / MESSAGES_PER_REPLY; i++) {
                String id = "request-" + ++lastReply;
                jms.createProducer().setJMSCorrelationID(id).send(queue, "reply");
                try (JMSConsumer consumer = jms.createConsumer(queue, "JMSCorrelationID = '" + id + "'")) {
                    receive(consumer);
                }
            }
        };
    }

    private static void receive(JMSConsumer consumer) {
        if (consumer.receive(BridgeResults.TIMEOUT.toMillis()) == null) {
            throw new IllegalStateException("no message matched " + consumer.getMessageSelector());
        }
    }
}
