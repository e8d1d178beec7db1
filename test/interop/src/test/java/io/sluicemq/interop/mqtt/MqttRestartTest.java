package io.sluicemq.interop.mqtt;

import static io.sluicemq.clients.RawMqttClient.KEEP_SESSION;
import static io.sluicemq.clients.RawMqttClient.PUBLISH;
import static io.sluicemq.clients.RawMqttClient.PUBREC;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.clients.RawMqttClient;
import io.sluicemq.clients.RawMqttClient.Will;
import io.sluicemq.server.SluiceMQ;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The state of sessions across a restart. */
class MqttRestartTest {
    @TempDir
    Path data;

    private static RawMqttClient connect(SluiceMQ broker, String id, Will will, boolean present) throws IOException {
        RawMqttClient client = new RawMqttClient(broker.amqpPort(), 5, MqttTest.TIMEOUT);
        assertThat(client.connect(id, false, KEEP_SESSION, will, "guest", "guest")).isEqualTo(present);
        return client;
    }

    @Test
    void shouldKeepSessionsRetainedMessagesAndDelayedWills() throws IOException {
        int id;
        try (SluiceMQ broker = SluiceMQ.builder().port(0).data(data).start();
                RawMqttClient subscriber = connect(broker, "s", null, false);
                RawMqttClient publisher = connect(broker, "p", null, false);
                RawMqttClient _ = connect(broker, "w", new Will(8, "1800000e10", "t", "will"), false)) {
            subscriber.subscribe("t", 2, "");
            publisher.send("r/kept", 3, "kept");
            publisher.send("r/gone", 3, "gone");
            publisher.send("r/gone", 3, "");
            publisher.publish("t", 4, 7, "", "once".getBytes(UTF_8));
            publisher.expect(PUBREC);
            id = subscriber.expect(PUBLISH).id();
        }
        try (SluiceMQ broker = SluiceMQ.builder().port(0).data(data).start();
                RawMqttClient subscriber = connect(broker, "s", null, true);
                RawMqttClient publisher = connect(broker, "p", null, true);
                RawMqttClient successor = new RawMqttClient(broker.amqpPort(), 5, MqttTest.TIMEOUT)) {
            assertThat(MqttTest.expect(subscriber, "once", 12).id()).isEqualTo(id);
            publisher.publish("t", 12, 7, "", "once".getBytes(UTF_8));
            publisher.expect(PUBREC);
            successor.connect("w", true, "", null, "guest", "guest");
            MqttTest.expect(subscriber, "will", 2);
            subscriber.subscribe("r/#", 0, "");
            MqttTest.expect(subscriber, "kept", 1);
            subscriber.ping();
        }
    }
}
