package io.sluicemq.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.ConnectionView;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.cost.ProtocolScript;
import io.sluicemq.harness.DeterministicBroker;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import java.io.IOException;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A producer's confirms, receipts and credit wait behind the other output of its connection. */
class UnreadOutputWaitTest {

    private static final String CLIENT = "the client, which does not read its socket fast enough";

    @AutoClose
    private final DeterministicBroker broker = new DeterministicBroker();

    private Socket other;

    @BeforeEach
    void declareQueue() throws IOException {
        other = open(ProtocolScript.AMQP091.login("other", false),
                RawFrames.queueDeclare(1, ProtocolScript.QUEUE, _ -> {}, false, true));
    }

    private Socket open(byte[]... requests) throws IOException {
        Socket socket = broker.dial(0);
        for (byte[] request : requests) {
            socket.getOutputStream().write(request);
            socket.getInputStream().skipNBytes(socket.getInputStream().available());
        }
        return socket;
    }

    private List<String> outputWaits() {
        return broker.connections().stream().map(ConnectionView::waits)
                .filter(waits -> waits.containsKey(WaitReason.OUTPUT)).map(waits -> waits.get(WaitReason.OUTPUT))
                .toList();
    }

    @ParameterizedTest
    @EnumSource
    void shouldNameTheWaitOfAProducerThatDoesNotRead(ProtocolScript script) throws IOException {
        Socket client = open(script.login("producer", false), script.openProducer());
        broker.setReading(client, false);

        client.getOutputStream().write(script.publish(0, 1, true));
        assertThat(outputWaits()).containsExactly(CLIENT);

        broker.setReading(client, true);
        assertThat(outputWaits()).isEmpty();
    }

    @ParameterizedTest
    @EnumSource
    void shouldNotReportAConsumerThatDoesNotRead(ProtocolScript script) throws IOException {
        broker.setReading(open(script.login("consumer", false), script.subscribe()), false);

        assertThat(outputWaits()).isEmpty();
    }

    @Test
    void shouldNameTheDeliveryBehindWhichAConfirmWaits() throws IOException {
        ProtocolScript script = ProtocolScript.AMQP091;
        other.getOutputStream().write(RawFrames.message(1, "", ProtocolScript.QUEUE, new byte[500_000], 64 << 10));
        Socket client = open(script.login("both", false), script.openProducer());
        broker.setReading(client, false);

        client.getOutputStream().write(script.publish(0, 1, true));
        client.getOutputStream().write(RawFrames.get(1, ProtocolScript.QUEUE, true));

        assertThat(outputWaits()).containsExactly("a delivery of 500000 bytes to " + CLIENT);
    }
}
