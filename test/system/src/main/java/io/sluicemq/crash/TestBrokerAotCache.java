package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.dist.Main;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.stream.Stream;

/**
 * An AOT cache (JEP 514) that cuts the CPU time of a broker start to a third. It is created on first use and deleted
 * when the test JVM exits. Thread-safe.
 */
final class TestBrokerAotCache {

    private static final long TIMEOUT_SECONDS = 120;
    private static final String QUIET = "-Xlog:aot*=off,cds*=off";

    /** Bridges a queue to another virtual host of the same broker. */
    private static final String CONFIG = """
            virtual-hosts: [/, remote]
            address-settings: [{match: bridged, max-size-messages: 2, address-full-policy: block}]
            bridges:
              - {name: training, urls: ["amqp://127.0.0.1:PORT"], user: guest, password: guest, queues: [bridged],
                 forward: always, remote-virtual-host: remote, remote-address: target, max-retry-interval: 100ms}
            """;

    private final List<String> plain;
    private List<String> faster;

    TestBrokerAotCache(String... options) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of(options));
        command.addAll(List.of("-cp", String.join(File.pathSeparator, archives()), Main.class.getName()));
        this.plain = List.copyOf(command);
    }

    /** Returns the JARs on the class path; an AOT cache does not support directories. */
    private static List<String> archives() {
        List<String> archives = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .filter(entry -> Files.isRegularFile(Path.of(entry)))
                .toList();
        String program = Main.class.getProtectionDomain().getCodeSource().getLocation().getPath();
        if (!archives.contains(program)) {
            throw new IllegalStateException(program + " is not a JAR; package it first (mvn verify)");
        }
        return archives;
    }

    /** Returns the java command up to and including the main class. */
    synchronized List<String> command() throws IOException, InterruptedException {
        if (faster == null) {
            faster = create();
        }
        return faster;
    }

    private List<String> create() throws IOException, InterruptedException {
        try (LinkFaultProxy proxy = new LinkFaultProxy(new CrashReport())) {
            return create(proxy);
        }
    }

    private List<String> create(LinkFaultProxy proxy) throws IOException, InterruptedException {
        Path dir = Files.createTempDirectory("sluicemq-start-");
        Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(dir)));
        Files.writeString(dir.resolve("config.yaml"), CONFIG.replace("PORT", Integer.toString(proxy.port())));
        Path cache = dir.resolve("broker.aot");
        List<String> training = with(List.of("-XX:AOTCacheOutput=" + cache, QUIET));
        training.addAll(KillableBrokerProcess.serve());
        training.addAll(List.of("--config", dir.resolve("config.yaml").toString()));
        training.addAll(List.of("--data", dir.resolve("data").toString()));
        Path log = dir.resolve("log");
        Process process = new ProcessBuilder(training).redirectError(log.toFile()).start();
        try (BufferedReader out = process.inputReader()) {
            String ready = out.readLine();
            Matcher matcher = KillableBrokerProcess.READY.matcher(String.valueOf(ready));
            if (matcher.matches()) {
                proxy.forwardTo(Integer.parseInt(matcher.group(2)));
                train(Integer.parseInt(matcher.group(2)));
            }
            process.toHandle().destroy();
            if (ready == null || !process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) || Files.size(cache) == 0) {
                throw new IOException("failed to create the AOT cache: " + Files.readString(log));
            }
        } finally {
            process.destroyForcibly();
        }
        return List.copyOf(with(List.of("-XX:AOTCache=" + cache, QUIET)));
    }

    /** Adds the classes for logins, publishes, deliveries, transactions and links to the cache. */
    private static void train(int port) throws IOException, InterruptedException {
        try (Connection connection = CrashLoadClient.connect(port)) {
            Channel channel = connection.createChannel();
            WorkloadQueues.declare(channel);
            channel.confirmSelect();
            InProcessBroker.publish(channel, WorkloadQueues.FANOUT, "", 0, 300_000);
            // These exceed the queue's limit, so their confirms wait for the bridge.
            channel.queueDeclare("bridged", true, false, false, null);
            for (int i = 0; i < 10; i++) {
                InProcessBroker.publish(channel, "", "bridged", i, 100);
            }
            channel.waitForConfirmsOrDie(InProcessBroker.TIMEOUT_MILLIS);
            QueueContentReader.read(connection, new CrashReport());
            Channel transacted = connection.createChannel();
            transacted.txSelect();
            String queue = WorkloadQueues.SPREAD.getFirst();
            InProcessBroker.publish(transacted, "", queue, 1, 100);
            transacted.txCommit();
            transacted.basicAck(transacted.basicGet(queue, false).getEnvelope().getDeliveryTag(), false);
            transacted.txCommit();
            channel.queueDelete(queue);
            channel.exchangeDelete(WorkloadQueues.FANOUT);
        } catch (TimeoutException e) {
            throw new IOException("the broker did not respond while the AOT cache was trained", e);
        }
    }

    List<String> with(List<String> options) {
        List<String> command = new ArrayList<>(plain);
        command.addAll(1, options);
        return command;
    }

    private static void delete(Path dir) {
        try (Stream<Path> files = Files.walk(dir)) {
            for (Path each : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(each);
            }
        } catch (IOException e) {
            System.err.println("Failed to delete " + dir + ": " + e);
        }
    }
}
