package io.sluicemq.peers;

import static io.sluicemq.peers.ConversionSample.ANNOTATION;
import static io.sluicemq.peers.ConversionSample.BYTES;
import static io.sluicemq.peers.ConversionSample.FOOTER;
import static io.sluicemq.peers.ConversionSample.HEADER;
import static io.sluicemq.peers.ConversionSample.ID;
import static io.sluicemq.peers.ConversionSample.REPLY_TOPIC;
import static io.sluicemq.peers.ConversionSample.TIME;
import static io.sluicemq.peers.ConversionSample.expiryTime;
import static io.sluicemq.peers.ConversionSample.field;
import static io.sluicemq.peers.ConversionSample.fields;
import static io.sluicemq.peers.ConversionSample.header;
import static io.sluicemq.peers.ConversionSample.named;
import static io.sluicemq.peers.ConversionSample.timeToLive;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.clients.StompClient;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;

/** A STOMP 1.2 client. */
final class StompConversionClient extends ConversionClient {

    private final StompClient client;

    StompConversionClient(int port, String queue) throws IOException {
        super("STOMP");
        client = new StompClient(port, BridgedBroker.TIMEOUT, "login", USER, "passcode", USER);
        client.subscribe("s", "/queue/" + queue);
    }

    @Override
    List<List<ConversionSample>> ownSamples() {
        return List.of(fields("amqp-message-id", "correlation-id", "type", "content-type", "content-encoding", "app-id", "JMSXGroupID"),
                List.of(field("JMSXGroupSeq", 4711), field("reply-to", "/queue/sample").arrivesAs("sample"),
                        field("reply-to", "/topic/" + REPLY_TOPIC).arrivesAs(REPLY_TOPIC).as("topic"), field("user-id", USER),
                        field("persistent", true), field("priority", 7), field("timestamp", TIME),
                        timeToLive("expiration", millis -> millis), expiryTime("expires")));
    }

    @Override
    void send(String name, Object value, byte[] body) throws IOException {
        client.write("SEND", body, "destination", "/topic/" + TOPIC, withoutPrefix(name), value.toString());
    }

    @Override
    Received receive() throws Exception {
        StompClient.Frame frame = client.receive("s");
        Received received = new Received(frame.body()).withAll(HEADER, frame.headers());
        received.fields().remove(HEADER + "content-length");
        return received;
    }

    @Override
    void close() throws IOException {
        client.close();
    }
}
