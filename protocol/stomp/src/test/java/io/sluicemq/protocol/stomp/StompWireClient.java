package io.sluicemq.protocol.stomp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.protocol.common.InMemoryBroker;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A STOMP client that shares no code with the broker. It writes frames as {@code COMMAND|name:value||body}. */
final class StompWireClient {
    static final String LOGIN = "CONNECT|login:ann|passcode:" + InMemoryBroker.PASSWORD;

    /** The headers keep their escape sequences. */
    record Frame(String command, Map<String, String> headers, String body) {
        /** Returns the body of a message, or the command and any receipt ID. */
        String summary() {
            return command.equals("MESSAGE") ? body : (command + " " + headers.getOrDefault("receipt-id", "")).trim();
        }
    }

    final InMemoryBroker.Connection connection;

    StompWireClient(InMemoryBroker broker) {
        connection = broker.connect();
    }

    static byte[] encode(String... frames) {
        return Stream.of(frames).map(frame -> (frame.contains("||") ? frame : frame + "||").replace('|', '\n') + '\0')
                .collect(Collectors.joining()).getBytes(UTF_8);
    }

    List<Frame> call(String... frames) {
        connection.send(encode(frames));
        return receive();
    }

    /** Returns the summaries of the responses. */
    List<String> send(String... frames) {
        return call(frames).stream().map(Frame::summary).toList();
    }

    List<Frame> receive() {
        List<Frame> frames = new ArrayList<>();
        String rest = new String(connection.takeBytes(), UTF_8).stripLeading();
        while (!rest.isEmpty()) {
            int body = rest.indexOf("\n\n") + 2;
            List<String> lines = rest.substring(0, body - 2).lines().toList();
            Map<String, String> headers = new HashMap<>();
            lines.stream().skip(1).map(line -> line.split(":", 2))
                    .forEach(pair -> headers.putIfAbsent(pair[0], pair[1]));
            int end = rest.indexOf(0, body + Integer.parseInt(headers.getOrDefault("content-length", "0")));
            frames.add(new Frame(lines.getFirst(), headers, rest.substring(body, end)));
            rest = rest.substring(end + 1).stripLeading();
        }
        return frames;
    }
}
