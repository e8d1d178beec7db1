package io.sluicemq.peers;

import static io.sluicemq.peers.ConversionSample.BYTES;
import static io.sluicemq.peers.ConversionSample.HEADER;
import static io.sluicemq.peers.ConversionSample.REPLY_TOPIC;
import static io.sluicemq.peers.ConversionSample.TIME;
import static io.sluicemq.peers.ConversionSample.expiryTime;
import static io.sluicemq.peers.ConversionSample.field;
import static io.sluicemq.peers.ConversionSample.header;
import static io.sluicemq.peers.ConversionSample.named;

import io.sluicemq.testkit.TestDeadline;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.activemq.artemis.api.core.Message;
import org.apache.activemq.artemis.api.core.RoutingType;
import org.apache.activemq.artemis.api.core.client.ActiveMQClient;
import org.apache.activemq.artemis.api.core.client.ClientConsumer;
import org.apache.activemq.artemis.api.core.client.ClientMessage;
import org.apache.activemq.artemis.api.core.client.ClientProducer;
import org.apache.activemq.artemis.api.core.client.ClientSession;
import org.apache.activemq.artemis.api.core.client.ServerLocator;

/** The Core API of Artemis's client. */
final class CoreConversionClient extends ConversionClient {

    private final ServerLocator locator;
    private final ClientSession session;
    private final ClientProducer producer;
    private final ClientConsumer consumer;

    CoreConversionClient(int port, String queue) throws Exception {
        super("Core");
        locator = ActiveMQClient.createServerLocator("tcp://127.0.0.1:" + port);
        session = locator.createSessionFactory().createSession(USER, USER, false, true, true, true, 0);
        producer = session.createProducer(TOPIC);
        consumer = session.createConsumer(queue);
        session.start();
    }

    @Override
    List<List<ConversionSample>> ownSamples() {
        return List.of(
                List.of(field("userID", UUID.fromString("01234567-89ab-1def-8123-456789abcdef")),
                        field("durable", true), field("priority", (byte) 7), field("timestamp", TIME),
                        expiryTime("expiration"), named(HEADER + "_AMQ_VALIDATED_USER", USER),
                        named(HEADER + "JMSReplyTo", "queue://sample").arrivesAs("sample"),
                        named(HEADER + "JMSReplyTo", "topic://" + REPLY_TOPIC).arrivesAs(REPLY_TOPIC).as("topic"),
                        named(HEADER + "JMSCorrelationID", "sample"),
                        named(HEADER + "JMSCorrelationID", BYTES).as("binary"),
                        named(HEADER + "JMSType", "sample"), named(HEADER + "_AMQ_CONTENT_TYPE", "text/sample"),
                        named(HEADER + "_AMQ_GROUP_ID", "sample"), named(HEADER + "_AMQ_GROUP_SEQUENCE", 4711)),
                typedHeaders(), List.of(header("char", 'c')));
    }

    @Override
    void send(String name, Object value, byte[] body) throws Exception {
        ClientMessage out = session.createMessage(Message.BYTES_TYPE, false).writeBodyBufferBytes(body);
        switch (name) {
            case "userID" -> out.setUserID(new org.apache.activemq.artemis.utils.UUID((UUID) value));
            case "durable" -> out.setDurable(true);
            case "priority" -> out.setPriority((Byte) value);
            case "timestamp" -> out.setTimestamp((Long) value);
            case "expiration" -> out.setExpiration((Long) value);
            default -> out.putObjectProperty(withoutPrefix(name), value);
        }
        producer.send(out.setRoutingType(RoutingType.MULTICAST));
    }

    @Override
    Received receive() throws Exception {
        ClientMessage in = consumer.receive(TestDeadline.MILLIS);
        if (in == null) {
            return null;
        }
        byte[] body = new byte[in.getBodySize()];
        if (in.getType() == Message.TEXT_TYPE) {
            body = bytes(in.getBodyBuffer().readNullableSimpleString());
        } else {
            in.getBodyBuffer().readBytes(body);
        }
        Map<Object, Object> headers = new HashMap<>();
        in.getPropertyNames().forEach(name -> headers.put(name, in.getObjectProperty(name)));
        return new Received(body).with("userID", in.getUserID()).with("durable", in.isDurable())
                .with("priority", in.getPriority()).with("timestamp", in.getTimestamp())
                .with("expiration", in.getExpiration()).withAll(HEADER, headers);
    }

    @Override
    void close() {
        locator.close();
    }
}
