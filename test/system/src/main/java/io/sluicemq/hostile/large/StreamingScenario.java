package io.sluicemq.hostile.large;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.awaitility.Awaitility.await;

import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.hostile.large.GeneratedBody.Checksum;
import io.sluicemq.testkit.FreePorts;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Passes one message that is larger than the heap through brokers that are killed, and compares its checksum. */
final class StreamingScenario implements AutoCloseable {

    enum Kind {
        /** The broker is killed during an upload, after the confirm, and during the delivery. */
        CRASH,
        /** The receiving broker is killed while a bridge transfers the message. */
        BRIDGE,
        /** The message arrives through a follower, and then the leader is killed. */
        CLUSTER
    }

    private static final String QUEUE = "films";
    private static final Duration QUIET = ShortWait.of(Duration.ofSeconds(2));
    private static final int NODES = 3;
    private static final int PORTS_PER_NODE = 4;

    private final StreamingClient client;
    private final long bytes;
    private final int heapMib;
    private final Path directory;
    private final List<BrokerProcess> brokers = new ArrayList<>();

    /** Below the ephemeral range, so that no outgoing connection takes the port of a stopped broker. */
    private final int firstPort = FreePorts.range(NODES * PORTS_PER_NODE);

    StreamingScenario(StreamingClient client, long bytes, int heapMib, Path directory) {
        this.client = client;
        this.bytes = bytes;
        this.heapMib = heapMib;
        this.directory = directory;
    }

    /** Returns the checksum, or throws {@link AssertionError}. */
    String run(Kind kind) throws Exception {
        String checksum = switch (kind) {
            case CRASH -> crash();
            case BRIDGE -> bridge();
            case CLUSTER -> cluster();
        };
        for (BrokerProcess broker : brokers) {
            assertThat(broker.log()).noneMatch(line -> line.contains("OutOfMemoryError") || line.contains(" ERROR "));
        }
        return checksum;
    }

    private String crash() throws Exception {
        BrokerProcess broker = start(0, "");
        assertThatException().as("an upload to a killed broker").isThrownBy(
                () -> client.send(port(0), QUEUE, new GeneratedBody(bytes, new Checksum(bytes / 2, broker::kill))));
        broker.restart();
        String sent = send(port(0));
        broker.restart();
        assertThatException().as("a delivery by a killed broker")
                .isThrownBy(() -> client.receive(port(0), QUEUE, TestDeadline.WORKLOAD,
                        new Checksum(bytes / 2, broker::kill)));
        broker.restart();
        return receiveOnce(port(0), sent);
    }

    private String bridge() throws Exception {
        BrokerProcess source = start(0, """
                bridges:
                  - {name: films, queues: [%s], forward: always, urls: ['amqp://127.0.0.1:%d'], user: guest,
                     password: guest, max-retry-interval: 200ms}
                """.formatted(QUEUE, port(1)));
        String sent = send(port(0));
        BrokerProcess target = start(1, "storage: {segment-size: 8MiB}");
        await().atMost(TestDeadline.WORKLOAD).pollInterval(Duration.ofMillis(10)).until(() -> diskBytes(1) > bytes / 2);
        target.restart();
        receiveOnce(port(1), sent);
        assertThat(source.counters()).contains("readyMessages=0,", "unsettledMessages=0,");
        return sent;
    }

    private long diskBytes(int node) {
        return bytesIn(data(node).toFile());
    }

    /** Unlike {@code Files.walk}, this tolerates the files that the broker deletes meanwhile. */
    private static long bytesIn(File file) {
        File[] children = file.listFiles();
        return children == null ? file.length() : Stream.of(children).mapToLong(StreamingScenario::bytesIn).sum();
    }

    private String cluster() throws Exception {
        String nodes = IntStream.range(0, NODES)
                .mapToObj(node -> "n%d: {host: 127.0.0.1, port: %d}".formatted(node, port(node) + 1))
                .collect(Collectors.joining(", "));
        for (int node = 0; node < NODES; node++) {
            start(node, "cluster: {node: n%d, election-timeout: 5s, nodes: {%s}}".formatted(node, nodes));
        }
        brokers.getFirst().initCluster();
        String sent = send(port(1));
        int leader = Integer.parseInt(brokers.get(1).leader().substring(1));
        brokers.get(leader).kill();
        int survivor = (leader + 1) % NODES;
        await().atMost(TestDeadline.WORKLOAD).until(
                () -> brokers.get(survivor).leader(), next -> next.matches("n\\d") && !next.equals("n" + leader));
        return receiveOnce(port(survivor), sent);
    }

    private int port(int node) {
        return firstPort + node * PORTS_PER_NODE;
    }

    private Path data(int node) {
        return directory.resolve("n" + node);
    }

    private BrokerProcess start(int node, String config) throws IOException, InterruptedException {
        brokers.add(BrokerProcess.probed(heapMib)
                .config("listeners: {amqp: {port: " + port(node) + "}}\n" + config)
                .configuredPort()
                .data(data(node))
                .start());
        return brokers.getLast();
    }

    private String send(int port) throws Exception {
        GeneratedBody body = new GeneratedBody(bytes);
        client.send(port, QUEUE, body);
        return body.checksum();
    }

    private String receiveOnce(int port, String sent) throws Exception {
        Checksum received = new Checksum();
        assertThat(client.receive(port, QUEUE, TestDeadline.WORKLOAD, received)).as("the message arrives").isTrue();
        assertThat(received).hasToString(sent);
        assertThat(client.receive(port, QUEUE, QUIET, new Checksum())).as("a second message arrives").isFalse();
        return sent;
    }

    @Override
    public void close() {
        brokers.forEach(BrokerProcess::close);
    }
}
