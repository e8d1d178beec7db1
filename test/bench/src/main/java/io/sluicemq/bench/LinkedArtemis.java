package io.sluicemq.bench;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import javax.management.ObjectName;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;
import org.apache.activemq.artemis.api.core.client.ActiveMQClient;

/** An Artemis process with the links of {@code artemis-links.xml}, observed through JMX. */
final class LinkedArtemis implements LinkedNode {

    static final String VERSION = "2.57.0";

    /** The federated queues, each named after its mode. */
    static final List<String> FEDERATION_MODES = List.of("amqp-default", "amqp-pull", "core-pull");

    static final MavenLibraries LIBRARIES = new MavenLibraries("artemis-" + VERSION, List.of(
            "org.apache.artemis:artemis-server:" + VERSION, "org.apache.artemis:artemis-amqp-protocol:" + VERSION));

    private static final String JMX = "-Dcom.sun.management.jmxremote.";
    private static final String JAVA = Path.of(System.getProperty("java.home"), "bin", "java").toString();

    private final ProcessSandbox sandbox;
    private final int port;
    private final Process process;
    private final JMXConnector management;

    LinkedArtemis(ProcessSandbox sandbox, String name, int port, int peerPort) throws Exception {
        this.sandbox = sandbox;
        this.port = port;
        copyResource("artemis-links.xml",
                Files.createDirectory(sandbox.directory().resolve("etc")).resolve("broker.xml"));
        int jmxPort = ProcessSandbox.freePort();
        process = sandbox.start("artemis", sandbox.directory(), Map.of(), List.of(
                JAVA, BenchmarkTarget.HEAP, "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                JMX + "host=127.0.0.1", JMX + "port=" + jmxPort, JMX + "authenticate=false", JMX + "ssl=false",
                "-Djava.rmi.server.hostname=127.0.0.1",
                "-Dnode=" + name, "-Dport=" + port, "-Dpeer.port=" + peerPort, "-cp", LIBRARIES.directory() + "/*",
                "org.apache.activemq.artemis.core.server.embedded.Main", sandbox.directory().toString()));
        sandbox.awaitReady("artemis", process, LinkResults.TIMEOUT, () -> ArtemisTarget.responds(port));
        management = JMXConnectorFactory.connect(
                new JMXServiceURL("service:jmx:rmi:///jndi/rmi://127.0.0.1:" + jmxPort + "/jmxrmi"));
    }

    private static void copyResource(String name, Path target) throws IOException {
        try (InputStream in = LinkedArtemis.class.getResourceAsStream(name)) {
            Files.copy(in, target);
        }
    }

    @Override
    public int port() {
        return port;
    }

    @Override
    public long messages(String queue) throws Exception {
        return attribute(queue, "MessageCount");
    }

    @Override
    public long arrivals(String queue) throws Exception {
        return attribute(queue, "MessagesAdded");
    }

    @Override
    public void setPaused(String queue, boolean paused) throws Exception {
        management.getMBeanServerConnection().invoke(bean(queue), paused ? "pause" : "resume", null, null);
    }

    private long attribute(String queue, String name) throws Exception {
        return (Long) management.getMBeanServerConnection().getAttribute(bean(queue), name);
    }

    private ObjectName bean(String queue) throws Exception {
        ObjectName pattern = new ObjectName("*:subcomponent=queues,queue=" + ObjectName.quote(queue) + ",*");
        return management.getMBeanServerConnection().queryNames(pattern, null).iterator().next();
    }

    @Override
    public void fill(String queue, int count) throws Exception {
        sandbox.run("fill artemis", sandbox.directory(), Map.of(), LinkResults.TIMEOUT, List.of(
                JAVA, "-XX:TieredStopAtLevel=1", "-cp", LIBRARIES + "/*:" + System.getProperty("java.class.path"),
                CoreProducer.class.getName(), "tcp://127.0.0.1:" + port, queue, Integer.toString(count)));
    }

    @Override
    public void close() throws IOException {
        management.close();
        process.destroyForcibly().onExit().join();
    }

    /** Runs in its own JVM with the Artemis libraries. Arguments: URL, queue and number of messages. */
    static final class CoreProducer {

        private CoreProducer() {}

        public static void main(String[] arguments) throws Exception {
            try (var locator = ActiveMQClient.createServerLocator(arguments[0]);
                    var factory = locator.createSessionFactory();
                    var session = factory.createTransactedSession();
                    var producer = session.createProducer(arguments[1])) {
                for (int left = Integer.parseInt(arguments[2]) - 1; left >= 0; left--) {
                    producer.send(session.createMessage(true).writeBodyBufferBytes(new byte[LinkJmsClient.BODY_BYTES]));
                    if (left % 1_000 == 0) {
                        session.commit();
                    }
                }
            }
        }
    }
}
