package io.sluicemq.benchmark;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import com.rabbitmq.client.impl.AMQImpl;
import com.rabbitmq.client.impl.Frame;
import io.sluicemq.cli.UsageErrorHandler;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code test/run failover}: measures the time from SIGKILL of a cluster's leader to the next confirm. */
@Command(
        name = "failover",
        sortOptions = false,
        showDefaultValues = true,
        description = "Measure failover with an empty queue and with a backlog. Use an idle machine.",
        footer = {"", "Exit code: 1 if a failover exceeds 3 s, or 5 s with the backlog; 2 on usage errors."})
public final class FailoverBenchmark implements Callable<Integer> {
    private static final String QUEUE = "backlog";
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @Option(names = {"-h", "--help"}, usageHelp = true, description = "Show this help message and exit.")
    private boolean help;

    @Option(names = "--messages", paramLabel = "N", description = "Persistent messages in the backlog.")
    private int messages = 10_000_000;

    @Option(names = "--size", paramLabel = "BYTES", description = "Body size, from 1 to 4,000.")
    private int size = 100;

    @Option(names = "--repeats", paramLabel = "N", description = "Failovers of each kind.")
    private int repeats = 3;

    private long confirmed;

    /** The system property {@code sluicemq.checkout} locates the source tree. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FailoverBenchmark())
                .setParameterExceptionHandler(new UsageErrorHandler())
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (messages < 0 || size < 1 || size > 4_000 || repeats < 1) {
            throw new CommandLine.ParameterException(new CommandLine(this), "an option is out of range");
        }
        System.out.println(MachineInfo.description());
        MachineInfo.busy().ifPresent(System.out::println);
        var target = new SluiceMqTarget(Path.of(System.getProperty("sluicemq.checkout", "")).toAbsolutePath());
        try (var sandbox = new ProcessSandbox()) {
            Runtime.getRuntime().addShutdownHook(new Thread(sandbox::close));
            target.prepare(sandbox);
            var cluster = new BenchmarkCluster(sandbox, target.launcher(), Duration.ZERO);
            long empty = measure(cluster, 0);
            long deep = measure(cluster, messages);
            System.out.printf("Slowest: %,d ms empty (target 3,000), %,d ms with the backlog (5,000)%n", empty, deep);
            return empty <= 3_000 && deep <= 5_000 ? 0 : 1;
        }
    }

    /** Returns the slowest failover in milliseconds. */
    private long measure(BenchmarkCluster cluster, int backlog) throws Exception {
        fill(cluster.port(cluster.awaitLeader()), backlog);
        long slowest = 0;
        for (int i = 0; i < repeats; i++) {
            int leader = cluster.awaitLeader();
            long start = System.nanoTime();
            cluster.kill(leader);
            long end = awaitConfirm(cluster.port((leader + 1) % BenchmarkCluster.NODES));
            long millis = TimeUnit.NANOSECONDS.toMillis(end - start);
            System.out.printf("%,12d messages: %,6d ms%n", backlog, millis);
            slowest = Math.max(slowest, millis);
            cluster.start(leader);
        }
        return slowest;
    }

    /** Reconnects until a publish is confirmed, and returns the {@link System#nanoTime} of the confirm. */
    private long awaitConfirm(int port) throws Exception {
        for (long start = System.nanoTime();; Thread.sleep(20)) {
            try (Connection connection = factory(port).newConnection()) {
                return publishAndVerify(connection.createChannel());
            } catch (IOException | TimeoutException | ShutdownSignalException e) {
                if (System.nanoTime() - start > TIMEOUT.toNanos()) {
                    throw e;
                }
            }
        }
    }

    private long publishAndVerify(Channel channel) throws Exception {
        channel.confirmSelect();
        channel.basicPublish("", QUEUE, MessageProperties.MINIMAL_PERSISTENT_BASIC, new byte[size]);
        channel.waitForConfirmsOrDie(TIMEOUT.toMillis());
        long now = System.nanoTime();
        long depth = channel.messageCount(QUEUE);
        if (depth < ++confirmed) {
            throw new BenchmarkTargetException("the queue has " + depth + " of " + confirmed + " messages");
        }
        return now;
    }

    /** Writes the frames directly, because the client's system call per message would dominate the run. */
    private void fill(int port, int count) throws Exception {
        var socket = new AtomicReference<Socket>();
        ConnectionFactory factory = factory(port);
        factory.setSocketConfigurator(socket::set);
        try (Connection connection = factory.newConnection()) {
            Channel channel = connection.createChannel(1);
            channel.queueDeclare(QUEUE, true, false, false, null);
            var publish = new ByteArrayOutputStream();
            var frames = new DataOutputStream(publish);
            new AMQImpl.Basic.Publish(0, "", QUEUE, false, false).toFrame(1).writeTo(frames);
            MessageProperties.MINIMAL_PERSISTENT_BASIC.toFrame(1, size).writeTo(frames);
            var body = new Frame(AMQP.FRAME_BODY, 1);
            body.getOutputStream().write(new byte[size]);
            body.writeTo(frames);
            // Each write holds whole frames, so the client's heartbeats can go between them.
            var out = new BufferedOutputStream(socket.get().getOutputStream(), 1 << 16);
            for (int i = 0; i < count; i++) {
                publish.writeTo(out);
            }
            out.flush();
            confirmed += count;
            publishAndVerify(channel);
        }
    }

    private static ConnectionFactory factory(int port) {
        var factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port);
        factory.setAutomaticRecoveryEnabled(false);
        return factory;
    }
}
