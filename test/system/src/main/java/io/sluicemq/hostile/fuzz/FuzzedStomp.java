package io.sluicemq.hostile.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.stomp.StompOptions;
import io.sluicemq.protocol.stomp.StompProvider;
import io.sluicemq.transport.websocket.WebSocketProtocol;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * STOMP 1.2.
 *
 * @param webSocket whether each piece of input is a WebSocket message
 */
record FuzzedStomp(boolean webSocket) implements FuzzedProtocol {

    private static final String UPGRADE = "GET / HTTP/1.1\r\nUpgrade: websocket\r\nOrigin: http://localhost\r\n"
            + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: k\r\nSec-WebSocket-Protocol: v12.stomp\r\n\r\n";

    private static final String SEND = "SEND\ndestination:/queue/a,/topic/t\nreceipt:r\n";
    private static final String SUBSCRIBE = "SUBSCRIBE\nid:1\nack:client\nreceipt:r\n";

    @Override
    public String name() {
        return webSocket ? "websocket" : "stomp";
    }

    @Override
    public Protocol create(ProtocolContext context) {
        Protocol stomp = new StompProvider(new StompOptions(false, false)).create(context);
        return webSocket ? new WebSocketProtocol(List.of(stomp), List.of(), Duration.ofSeconds(10)) : stomp;
    }

    /** Frames the text as two fragments around a ping, with a mask of zeros. */
    private byte[] encode(String text) {
        String frames = "\1\u0080\0\0\0\0\u0089\u0081\0\0\0\0p\u0080\u00fe" + (char) (text.length() >> 8)
                + (char) (text.length() & 0xFF) + "\0\0\0\0";
        return (webSocket ? frames + text : text).getBytes(ISO_8859_1);
    }

    @Override
    public byte[] login() {
        byte[] connect = encode(
                "CONNECT\naccept-version:1.1,1.2\nheart-beat:0,9000\nclient-id:c\nlogin:guest\npasscode:guest\n\n\0");
        return ((webSocket ? UPGRADE : "") + new String(connect, ISO_8859_1)).getBytes(ISO_8859_1);
    }

    @Override
    public byte[] subscribe() {
        return encode(SUBSCRIBE + "destination:/exchange/amq.fanout\nselector:" + SELECTOR + "\n\n\0");
    }

    /** An empty line would turn the rest of the content into other frames. */
    @Override
    public byte[] publish(byte[] content) {
        List<byte[]> parts = FuzzedProtocol.split(content);
        String headers = new String(parts.getFirst(), ISO_8859_1).lines()
                .filter(line -> !line.isEmpty() && !line.contains("/temp-"))
                .map(line -> line + "\n")
                .collect(Collectors.joining());
        return encode("SEND\ndestination:/exchange/amq.fanout\ncontent-length:" + parts.getLast().length + "\n"
                + headers + "\n"
                + new String(parts.getLast(), ISO_8859_1) + "\0");
    }

    @Override
    public List<byte[]> messages() {
        return Stream.of(
                "n:1\ntype:t\ncorrelation-id:ID\\cAMQP_ULONG\\c1\nreply-to:/exchange/x/k\npriority:7\npersistent:true",
                "amq-msg-type:text\nJMSXGroupID:g\nJMSXGroupSeq:1\nexpiration:9999\ntimestamp:1\ncontent-type:amqp/map")
                .map(headers -> FuzzedProtocol.content(headers.getBytes(ISO_8859_1), new byte[] {'x'}))
                .toList();
    }

    @Override
    public List<byte[]> conversations() {
        String transaction = "transaction:t\n\n\0";
        return Stream.of(
                SUBSCRIBE + "destination:/queue/a\nprefetch-count:1\nx-max-length:5\n\n\0" + SEND + "\nm\0\r\n" + SEND
                        + "content-length:1\nAMQ_SCHEDULED_DELAY:1\n\n\0\0NACK\nid:x\nrequeue:true\n\n\0UNSUBSCRIBE\nid:1\n\n\0",
                "BEGIN\n" + transaction + SEND + transaction + "COMMIT\n" + transaction + "BEGIN\n" + transaction
                        + "ABORT\n" + transaction,
                SUBSCRIBE + "destination:/topic/t.>\nactivemq.subscriptionName:d\nno-local:true\n\n\0"
                        + "UNSUBSCRIBE\nid:1\nactivemq.subscriptionName:d\n\n\0",
                SEND + "reply-to:/temp-queue/r\n\n\0" + SUBSCRIBE + "destination:/temp-queue/r\n\n\0"
                        + "SUBSCRIBE\nid:2\ndestination:a\nbrowser:true\n\n\0SUBSCRIBE\nid:3\ndestination:/topic/t\nx-queue-name:q\n\n\0")
                .map(this::encode)
                .toList();
    }
}
