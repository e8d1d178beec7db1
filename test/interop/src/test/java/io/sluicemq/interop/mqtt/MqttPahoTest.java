package io.sluicemq.interop.mqtt;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.eclipse.paho.client.mqttv3.MqttClient;
import org.eclipse.paho.client.mqttv3.MqttConnectOptions;
import org.eclipse.paho.client.mqttv3.persist.MemoryPersistence;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Paho's client for MQTT 3.1 and 3.1.1. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class MqttPahoTest {
    @ParameterizedTest
    @CsvSource({"tcp, 3", "tcp, 4", "ws, 4"})
    void shouldDeliverWithEveryQos(String scheme, int version, InteropFixture lab) throws Exception {
        String topic = "paho/" + scheme + version;
        BlockingQueue<String> received = new LinkedBlockingQueue<>();
        MqttConnectOptions options = new MqttConnectOptions();
        options.setMqttVersion(version);
        options.setUserName("guest");
        options.setPassword("guest".toCharArray());
        MqttClient client =
                new MqttClient(scheme + "://127.0.0.1:" + lab.broker().port(), topic, new MemoryPersistence());
        client.setTimeToWait(TestDeadline.MILLIS);
        client.connect(options);
        try {
            client.subscribe(topic, 2, (_, message) -> received.add(message.getQos() + " " + message));
            for (int qos = 0; qos <= 2; qos++) {
                client.publish(topic, "m".getBytes(UTF_8), qos, false);
                assertThat(received.poll(TestDeadline.MILLIS, TimeUnit.MILLISECONDS)).isEqualTo(qos + " m");
            }
        } finally {
            client.disconnect(0);
            client.close(true);
        }
    }
}
