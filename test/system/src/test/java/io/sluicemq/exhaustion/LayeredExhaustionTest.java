package io.sluicemq.exhaustion;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.Resource;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.FreePorts;
import io.sluicemq.testkit.TestCertificates;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The offender connects through TLS, or through a shard that relays it to another. */
@Tag("extended")
class LayeredExhaustionTest {
    private static final String SOURCE = "source address '127.0.0.1'";

    private static BrokerProcess.Builder builder() throws IOException {
        return BrokerProcess.probed(128).jvmOptions("-XX:MaxDirectMemorySize=32m").temporaryData();
    }

    @Test
    void shouldIsolateClientsThatUseTls(@TempDir Path files) throws Exception {
        TestCertificates certificates = TestCertificates.in(files);
        SSLContext tls = certificates.client(null);
        int port = FreePorts.next();
        try (ExhaustedBroker broker = ExhaustedBroker.start(builder(), """
                io-threads: 1
                limits: {handshake-timeout: 10m}
                listeners: {amqp: {}, tls: {port: %d, tls: {certificate: '%s', key: '%s'}}}
                """.formatted(port, certificates.certificate("server"), certificates.key("server")))) {
            assertStalledSubscribersIsolated(broker, port, tls);
            assertUnfinishedHandshakesIsolated(broker, port, clientHello(tls));
            assertHandshakeFloodIsolated(broker, port, clientHello(tls));
        }
    }

    @Test
    void shouldIsolateStalledSubscribersOnTheShardThatRelaysThem() throws Exception {
        int homePort = FreePorts.next();
        int entryPort = FreePorts.next();
        String config = """
                listeners: {amqp: {port: %%d}}
                shards:
                  name: %%s
                  secret: the secret of this test
                  placements: [{virtual-host: /, shard: home}, {virtual-host: other, shard: home}]
                  members: [{name: home, urls: ['amqp://127.0.0.1:%d']}, {name: entry, urls: ['amqp://127.0.0.1:%d']}]
                """.formatted(homePort, entryPort);
        try (ExhaustedBroker home =
                ExhaustedBroker.start(builder().configuredPort(), config.formatted(homePort, "home"));
                ExhaustedBroker entry =
                        ExhaustedBroker.start(builder().configuredPort(), config.formatted(entryPort, "entry"))) {
            ExhaustedBroker.eventually().ignoreExceptions()
                    .untilAsserted(() -> entry.assertServed(ExhaustedBroker.GREEDY, "/"));

            assertStalledSubscribersIsolated(entry, entryPort, null);
            home.assertRecovered(Resource.DIRECT_MEMORY);
        }
    }

    private static void assertStalledSubscribersIsolated(ExhaustedBroker broker, int port, SSLContext tls)
            throws Exception {
        try (StalledSockets stalled = new StalledSockets(tls)) {
            DirectMemoryExhaustionTest.subscribe(port, stalled, 60);
            DirectMemoryExhaustionTest.publishAndReceive(broker, 10_000);
            broker.assertIsolated(Resource.DIRECT_MEMORY, "user 'greedy'");
            assertThat(broker.process().log()).noneMatch(line -> line.contains("SMQ2005"));
        }
        broker.assertRecovered(Resource.DIRECT_MEMORY);
    }

    private static String clientHello(SSLContext tls) throws IOException {
        SSLEngine engine = tls.createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer record = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), record);
        return ISO_8859_1.decode(record.flip()).toString();
    }

    private static void assertUnfinishedHandshakesIsolated(ExhaustedBroker broker, int port, String hello)
            throws Exception {
        long capacity = broker.usage(Resource.UNAUTHENTICATED_CONNECTIONS).capacity();
        long before = broker.process().liveHeapBytes();
        try (StalledSockets idle = new StalledSockets()) {
            for (int i = 0; i < 400; i++) {
                idle.open(port, hello);
            }
            assertThat(idle.open(port, hello).getInputStream().read()).as("the end of the accept queue")
                    .isNotNegative();
            broker.assertIsolated(Resource.UNAUTHENTICATED_CONNECTIONS, SOURCE);
            assertThat(broker.process().liveHeapBytes() - before).isLessThan(capacity + (2 << 20));
        }
        broker.assertRecovered(Resource.UNAUTHENTICATED_CONNECTIONS);
    }

    /** A replayed ClientHello costs the client nothing, and the broker a key exchange and a signature. */
    private static void assertHandshakeFloodIsolated(ExhaustedBroker broker, int port, String hello) throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        FutureTask<Void> flood = new FutureTask<>(() -> {
            while (!stop.get()) {
                try (StalledSockets batch = new StalledSockets()) {
                    List<Socket> sockets = new ArrayList<>();
                    for (int i = 0; i < 50; i++) {
                        sockets.add(batch.open(port, hello));
                    }
                    for (Socket socket : sockets) {
                        assertThat(socket.getInputStream().read()).isNotNegative();
                    }
                }
            }
            return null;
        });
        try (var _ = broker.connect(ExhaustedBroker.BYSTANDER, "/")) {
            Thread.ofPlatform().daemon().start(flood);
            broker.assertIsolated(Resource.EVENT_LOOP_TIME, SOURCE);
        } finally {
            stop.set(true);
        }
        flood.get();
        broker.assertRecovered(Resource.EVENT_LOOP_TIME);
    }
}
