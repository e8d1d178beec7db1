package io.sluicemq.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.ConnectionFactory;
import io.sluicemq.testkit.TestDeadline;
import java.net.InetSocketAddress;
import org.eclipse.paho.mqttv5.client.MqttClient;
import org.eclipse.paho.mqttv5.client.MqttConnectionOptions;
import org.eclipse.paho.mqttv5.client.persist.MemoryPersistence;
import org.eclipse.paho.mqttv5.common.MqttException;

/** The client libraries that are not JMS providers; {@link JmsLibrary} has the others. None of them reconnects. */
public final class RealClients {

    private RealClients() {}

    /** Returns a factory of RabbitMQ's AMQP 0-9-1 client for the broker's user and virtual host. */
    public static ConnectionFactory rabbitMq(BrokerUnderTest broker) {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost(broker.host());
        factory.setPort(broker.port());
        factory.setUsername(broker.user());
        factory.setPassword(broker.password());
        factory.setVirtualHost(broker.virtualHost());
        factory.setAutomaticRecoveryEnabled(false);
        factory.setTopologyRecoveryEnabled(false);
        factory.setHandshakeTimeout(TestDeadline.MILLIS);
        return factory;
    }

    /** Makes a factory connect from a second loopback address, so that its consumers let no other client borrow. */
    public static void useSecondAddress(ConnectionFactory factory) {
        factory.setSocketConfigurator(
                factory.getSocketConfigurator().andThen(socket -> socket.bind(new InetSocketAddress("127.0.0.2", 0))));
    }

    /** Connects Paho's MQTT 5 client with a clean start. The caller disconnects and closes it. */
    public static MqttClient paho(BrokerUnderTest broker, String clientId) throws MqttException {
        MqttClient client =
                new MqttClient("tcp://" + broker.host() + ":" + broker.port(), clientId, new MemoryPersistence());
        client.setTimeToWait(TestDeadline.MILLIS);
        MqttConnectionOptions options = new MqttConnectionOptions();
        options.setUserName(broker.user());
        options.setPassword(broker.password().getBytes(UTF_8));
        client.connect(options);
        return client;
    }

    /** Returns an unconnected client for a URI such as {@code ws://127.0.0.1:1883}. */
    public static MqttClient paho(String uri, String clientId) throws MqttException {
        MqttClient client = new MqttClient(uri, clientId, new MemoryPersistence());
        client.setTimeToWait(TestDeadline.MILLIS);
        return client;
    }
}
