package io.sluicemq.bench;

import io.sluicemq.cli.bench.BenchmarkProtocol;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** An ActiveMQ Artemis instance with one loopback acceptor. AMQP 0-9-1 scenarios use its Core client instead. */
final class ArtemisTarget implements BenchmarkTarget {

    private static final BrokerDistribution ARCHIVE =
            new BrokerDistribution("org.apache.activemq", "apache-artemis", "2.40.0");
    private static final Pattern JOURNAL = Pattern.compile("<journal-(type|datasync|buffer-timeout)>([^<]*)<");
    private static final Duration CREATE_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration START_TIMEOUT = Duration.ofMinutes(1);
    private static final int MIN_JAVA = 17;
    private static final int MAX_JAVA = 25;

    private final Path checkout;
    private Path home;
    private JdkInstallation jdk;
    private String journal = "";

    ArtemisTarget(Path checkout) {
        this.checkout = checkout;
    }

    @Override
    public String name() {
        return "artemis";
    }

    @Override
    public String details() {
        return ARCHIVE.version() + " on Java " + jdk.feature() + ", " + HEAP + journal;
    }

    @Override
    public Optional<String> skipReason(BenchmarkScenario scenario) {
        return scenario.skipUnless(
                BenchmarkProtocol.AMQP091, BenchmarkProtocol.AMQP10, BenchmarkProtocol.CORE,
                BenchmarkProtocol.OPENWIRE);
    }

    @Override
    public void prepare(ProcessSandbox sandbox) throws BenchmarkTargetException, InterruptedException {
        jdk = JdkInstallation.newest(MIN_JAVA, MAX_JAVA)
                .orElseThrow(
                        () -> new BenchmarkTargetException("Artemis requires Java " + MIN_JAVA + " to " + MAX_JAVA));
        home = ARCHIVE.unpacked(sandbox, checkout).resolve("apache-artemis-" + ARCHIVE.version());
    }

    @Override
    public Instance start(ProcessSandbox sandbox, int subscribers)
            throws BenchmarkTargetException, InterruptedException {
        int port = ProcessSandbox.freePort();
        Path instance = sandbox.directory().resolve("artemis-instance");
        Map<String, String> environment = Map.of("JAVA_HOME", jdk.home().toString());
        sandbox.run(
                "create artemis",
                sandbox.directory(),
                environment,
                CREATE_TIMEOUT,
                List.of(
                        home.resolve("bin/artemis").toString(),
                        "create",
                        "--silent",
                        "--user",
                        "guest",
                        "--password",
                        "guest",
                        "--require-login",
                        "--host",
                        "127.0.0.1",
                        "--default-port",
                        Integer.toString(port),
                        "--no-amqp-acceptor",
                        "--no-hornetq-acceptor",
                        "--no-mqtt-acceptor",
                        "--no-stomp-acceptor",
                        "--no-web",
                        "--java-memory",
                        "2G",
                        instance.toString()));
        journal = journal(instance.resolve("etc/broker.xml"));
        Process process = sandbox.start(
                name(), sandbox.directory(), environment, List.of(instance.resolve("bin/artemis").toString(), "run"));
        sandbox.awaitReady(name(), process, START_TIMEOUT, () -> responds(port));
        return new Instance(port, ProcessSandbox.processTree(process));
    }

    @Override
    public BenchmarkMeasurement measure(ProcessSandbox sandbox, Instance running, BenchmarkScenario scenario,
            BenchmarkDuration timing)
            throws BenchmarkTargetException, InterruptedException {
        return scenario.protocol() != BenchmarkProtocol.AMQP091
                ? LoadGeneratorProcess.measure(sandbox, running, scenario, timing)
                : LoadGeneratorProcess.measure(sandbox, running, scenario, timing, home.resolve("lib"),
                        ArtemisLoadClient.class);
    }

    /** Returns the journal settings that {@code artemis create} chose for this machine. */
    private static String journal(Path configuration) throws BenchmarkTargetException {
        try {
            Matcher setting = JOURNAL.matcher(Files.readString(configuration));
            StringBuilder journal = new StringBuilder(", journal");
            while (setting.find()) {
                journal.append(' ').append(setting.group(1)).append(' ').append(setting.group(2));
            }
            return journal.toString();
        } catch (IOException e) {
            throw new BenchmarkTargetException("cannot read " + configuration + ": " + e.getMessage(), e);
        }
    }

    /** Probes the acceptor with an AMQP 1.0 protocol header. */
    static boolean responds(int port) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), PROBE_MILLIS);
            socket.setSoTimeout(PROBE_MILLIS);
            OutputStream out = socket.getOutputStream();
            out.write(new byte[] {'A', 'M', 'Q', 'P', 0, 1, 0, 0});
            out.flush();
            return socket.getInputStream().read() >= 0;
        } catch (IOException notYet) {
            return false;
        }
    }
}
