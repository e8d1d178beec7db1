package io.sluicemq.interop.link;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.testkit.TcpProxy;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.BytesMessage;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Chunked bodies cross a link exactly once, in the stored form of AMQP 1.0 and in that of another protocol. */
@Tag("full")
class LargeMessageLinkTest extends LinkedBrokers {

    @ParameterizedTest
    @CsvSource({"bridges, '', true", "bridges, 'duplex: true', false", "federations, '', false",
        "federations, 'duplex: true', true"})
    void shouldForwardOnceAcrossBrokenConnections(String kind, String keys, boolean fromDialer) throws Exception {
        Node listener = start("listener", "").declare("q");
        TcpProxy proxy = closing(TcpProxy.to(listener.port()));
        Node dialer = start("dialer", entry(kind, proxy.port(), "queues: [q], " + keys)).declare("q");
        Node source = fromDialer ? dialer : listener;
        Node target = fromDialer ? listener : dialer;
        byte[] body = new byte[3 << 20];
        new SplittableRandom(1).nextBytes(body);
        source.channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, body);
        source.channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        Session sending = source.jms();
        BytesMessage message = sending.createBytesMessage();
        message.writeBytes(body);
        sending.createProducer(sending.createQueue("q")).send(message);

        Session receiving = target.jms();
        MessageConsumer consumer = receiving.createConsumer(receiving.createQueue("q"));
        for (int i = 0; i < 2; i++) {
            assertThat(consumer.receive(TestDeadline.MILLIS).getBody(byte[].class)).isEqualTo(body);
            proxy.disconnect(); // the next body or the last outcome is in flight
        }

        source.publish("q", 0, 1);
        assertThat(consumer.receive(TestDeadline.MILLIS).getBody(byte[].class)).isEqualTo(Node.body(0));
        for (Node node : List.of(source, target)) {
            eventually(() -> assertThat(node.broker.counters().get(Counter.CHUNKED_BODIES)).isZero());
        }
    }
}
