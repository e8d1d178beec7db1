package io.sluicemq.exhaustion;

import static io.sluicemq.exhaustion.DirectMemoryExhaustionTest.packet;
import static io.sluicemq.exhaustion.ExhaustedBroker.BYSTANDER;
import static io.sluicemq.exhaustion.ExhaustedBroker.GREEDY;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.harness.JmsLibrary;
import io.sluicemq.harness.RawMqttClient;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Thousands of ordinary clients meet a heap of 256 MiB. The oracle is the live heap, and not the broker's accounts. */
class CrowdMemoryTest {

    private static final int HEAP_MEBIBYTES = 256;
    private static final int CROWD = 2500;
    private static final int QOS_1_RETAINED = 3;

    /** @param container the memory of the whole process, which sizes direct memory and the kernel's send queues */
    private static BrokerProcess.Builder builder(String container) throws IOException {
        return BrokerProcess.probed(HEAP_MEBIBYTES).jvmOptions("-XX:MaxRAM=" + container).temporaryData();
    }

    private static ExhaustedBroker start(String container) throws Exception {
        return ExhaustedBroker.start(builder(container), "");
    }

    private static RawMqttClient connect(ExhaustedBroker broker, String id) throws IOException {
        RawMqttClient client = new RawMqttClient(broker.port(), 4, TestDeadline.DURATION);
        client.connect(id, true, "", null, GREEDY, GREEDY);
        return client;
    }

    /** Connects all devices, which then subscribe at once, and read nothing after their SUBACK. */
    private static void subscribe(ExhaustedBroker broker, StalledSockets devices, int count, IntFunction<String> filter)
            throws IOException {
        List<Socket> sockets = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            sockets.add(openMqtt(broker, devices, i, true));
        }
        for (int i = 0; i < count; i++) {
            sockets.get(i).getOutputStream().write(RawMqttClient.encode(0x82, 1, filter.apply(i), (byte) 0));
        }
        for (Socket socket : sockets) {
            assertThat(socket.getInputStream().readNBytes(5)).as("SUBACK").containsExactly(0x90, 3, 0, 1, 0);
        }
    }

    private static void retainAndRestart(ExhaustedBroker broker, int topics, int bytes) throws Exception {
        try (RawMqttClient publisher = connect(broker, "publisher")) {
            for (int i = 0; i < topics; i++) {
                publisher.publish("config/" + i, QOS_1_RETAINED, 1, "", new byte[bytes]);
                publisher.expect(RawMqttClient.PUBACK);
            }
        }
        broker.process().restart();
    }

    private static void assertLiveHeapBelow(ExhaustedBroker broker, long mebibytes) throws IOException {
        long live = broker.process().liveHeapBytes() >> 20;
        assertThat(live).as("the live heap in MiB").isLessThan(mebibytes);
    }

    private static void assertNobodyWasClosed(ExhaustedBroker broker) throws IOException {
        assertThat(broker.process().log()).noneMatch(line -> line.matches(".*(SMQ(2005|2008|4005)|OutOfMemory).*"));
        assertThat(broker.process().failedTasks()).isZero();
    }

    @Test
    @Tag("full")
    void shouldServeOneRetainedMessageToSlowDevicesAfterARestart() throws Exception {
        try (ExhaustedBroker broker = start("512m"); StalledSockets devices = new StalledSockets()) {
            retainAndRestart(broker, 1, 120_000);

            subscribe(broker, devices, CROWD, _ -> "config/0");

            try (RawMqttClient healthy = connect(broker, "healthy")) {
                healthy.subscribe("config/0", 0, "");
                assertThat(healthy.expect(RawMqttClient.PUBLISH).body()).hasSize(120_000);
            }
            assertLiveHeapBelow(broker, 100);
            broker.assertServed(BYSTANDER, "/");
            devices.receiveOnEach(120_000);
            assertNobodyWasClosed(broker);
        }
    }

    @ParameterizedTest
    @Tag("extended")
    @ValueSource(ints = {60_000, 120_000})
    void shouldServeTheRetainedMessageOfEachSlowDeviceInTurn(int bytes) throws Exception {
        try (ExhaustedBroker broker = start("512m"); StalledSockets devices = new StalledSockets()) {
            retainAndRestart(broker, CROWD, bytes);

            subscribe(broker, devices, CROWD, device -> "config/" + device);

            assertLiveHeapBelow(broker, 160);
            broker.assertServed(BYSTANDER, "/");
            devices.receiveOnEach(bytes);
            assertNobodyWasClosed(broker);
        }
    }

    /** The windows are small, so every protocol sends the bodies to its healthy clients in parts too. */
    @Test
    @Tag("full")
    void shouldServeHealthyClientsBesideStalledSubscribers() throws Exception {
        try (ExhaustedBroker broker = start("512m"); StalledSockets stalled = new StalledSockets()) {
            subscribe(broker, stalled, 1200, _ -> "news");

            assertServedBesideStalledSubscribers(broker, 100_000);

            for (JmsLibrary library : JmsLibrary.values()) {
                assertReceivesIntact(broker, library);
            }
            assertNobodyWasClosed(broker);
        }
    }

    @ParameterizedTest
    @Tag("extended")
    @ValueSource(ints = {100_000, 200_000})
    void shouldServeHealthyClientsBesideStalledSubscribersOfOtherProtocols(int bytes) throws Exception {
        try (ExhaustedBroker broker = start("512m"); StalledSockets stalled = new StalledSockets()) {
            DirectMemoryExhaustionTest.subscribe(broker.port(), stalled, 800);
            for (int i = 0; i < 400; i++) {
                Socket socket = openAmqp091(broker, stalled);
                socket.getOutputStream().write(RawFrames.join(
                        RawFrames.queueDeclare(1, "q" + i, _ -> {}, false, false, true, false, true),
                        RawFrames.queueBind(1, "q" + i, "amq.topic", "news", true, _ -> {}),
                        RawFrames.consume(1, "q" + i, "consuming", _ -> {}, false, true, false, false)));
                StalledSockets.readThrough(socket, "consuming");
            }

            assertServedBesideStalledSubscribers(broker, bytes);

            assertNobodyWasClosed(broker);
        }
    }

    private static void assertServedBesideStalledSubscribers(ExhaustedBroker broker, int bytes) throws Exception {
        try (RawMqttClient publisher = connect(broker, "publisher");
                RawMqttClient healthy = connect(broker, "healthy")) {
            healthy.subscribe("news", 0, "");
            for (int i = 0; i < 5; i++) {
                publisher.publish("news", 0, 0, "", new byte[bytes]);
                assertThat(healthy.expect(RawMqttClient.PUBLISH).body()).hasSize(bytes);
            }
        }
        broker.assertServed(GREEDY, "/");
        broker.assertServed(BYSTANDER, "/");
        assertLiveHeapBelow(broker, 100);
    }

    private static void assertReceivesIntact(ExhaustedBroker broker, JmsLibrary library) throws Exception {
        String name = "healthy-" + library;
        broker.process().httpSend("PUT", "/api/queues/%2F/" + name, "{\"durable\": true}");
        broker.process().httpSend("POST", "/api/bindings/%2F/e/amq.direct/q/" + name,
                "{\"routing_key\": \"" + name + "\"}");
        try (Connection connection = library.connect(broker.port(), false)) {
            Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
            Destination queue = library.queue(session, name);
            List<String> texts = IntStream.of(90_000, 10, 20_000, 45_000)
                    .mapToObj(length -> new Random(length).ints(length, 'a', 'z')
                            .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                            .toString())
                    .toList();
            MessageProducer producer = session.createProducer(queue);
            for (String text : texts) {
                producer.send(session.createTextMessage(text));
            }
            MessageConsumer consumer = session.createConsumer(queue);
            for (String text : texts) {
                assertThat(((TextMessage) consumer.receive(TestDeadline.MILLIS)).getText().equals(text))
                        .as("%s receives %d characters", library, text.length()).isTrue();
            }
        }
    }

    private static Socket openMqtt(ExhaustedBroker broker, StalledSockets crowd, int device, boolean clean)
            throws IOException {
        Socket socket = crowd.open(broker.port(),
                packet(0x10, "MQTT", (byte) 4, (byte) (clean ? 0xC2 : 0xC0), 0, "device" + device, GREEDY, GREEDY));
        assertThat(socket.getInputStream().readNBytes(4)).as("CONNACK").startsWith(0x20, 2).endsWith(0);
        return socket;
    }

    /** Opens a connection with channel 1. */
    private static Socket openAmqp091(ExhaustedBroker broker, StalledSockets crowd) throws IOException {
        Socket socket = crowd.open(broker.port(), new String(RawFrames.protocolHeader(), ISO_8859_1));
        StalledSockets.readThrough(socket, "PLAIN");
        socket.getOutputStream().write(RawFrames.startOkPlain(GREEDY, GREEDY));
        StalledSockets.readThrough(socket, "\0\12\0\36"); // connection.tune
        socket.getOutputStream().write(
                RawFrames.join(RawFrames.tuneOk(0, 131_072, 0), RawFrames.connectionOpen("/"),
                        RawFrames.channelOpen(1)));
        StalledSockets.readThrough(socket, "\0\24\0\13"); // channel.open-ok
        return socket;
    }
}
