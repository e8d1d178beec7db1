package io.sluicemq.peers;

import static io.sluicemq.peers.ConversionSample.BYTES;
import static io.sluicemq.peers.ConversionSample.HEADER;
import static io.sluicemq.peers.ConversionSample.fields;
import static io.sluicemq.peers.ConversionSample.header;
import static io.sluicemq.peers.ConversionSample.named;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.testkit.TestDeadline;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A real client, used below any JMS mapping, that sends and reads the fields of a message by their native names. */
abstract class ConversionClient {

    static final String TOPIC = "matrix";
    static final String USER = "guest";

    /** The body of a message, and its fields that are set. */
    record Received(String body, Map<String, Object> fields) {

        Received(byte[] body) {
            this(new String(body, UTF_8), new TreeMap<>());
        }

        Received with(String name, Object value) {
            if (value != null) {
                fields.put(name, value);
            }
            return this;
        }

        Received withAll(String prefix, Map<?, ?> values) {
            if (values != null) {
                values.forEach((name, value) -> fields.put(prefix + name, value));
            }
            return this;
        }
    }

    final String protocol;
    final BlockingQueue<Received> inbox = new LinkedBlockingQueue<>();

    ConversionClient(String protocol) {
        this.protocol = protocol;
    }

    /** Returns every property and header type of the protocol. */
    abstract List<List<ConversionSample>> ownSamples();

    /** Sends a message with one field to {@link #TOPIC}, unless the client was given another target. */
    abstract void send(String name, Object value, byte[] body) throws Exception;

    abstract void close() throws Exception;

    /** Returns the next message, or null after the timeout. */
    Received receive() throws Exception {
        return inbox.poll(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);
    }

    final List<ConversionSample> samples() {
        return Stream.concat(ownSamples().stream().flatMap(List::stream), Stream.of(
                header("string", "größe: 1"), header("empty string", ""),
                named(HEADER + "x-request-id", "sample"), named(HEADER + "x-opt-trace", "sample"),
                named(HEADER + "x-routing-key", "sample"))).toList();
    }

    /** Returns the samples of all protocols whose headers have types. */
    static List<ConversionSample> typedHeaders() {
        return List.of(named(HEADER + "type", "sample"), header("null", null), header("boolean", true),
                header("byte", (byte) -5),
                header("short", (short) -300), header("int", -70_000), header("long", Long.MIN_VALUE),
                header("float", 1.5f), header("double", 0.1), header("binary", BYTES),
                header("string with a line break", "a\nb").arrivesAs("\"a\\u000ab\""));
    }

    static List<ConversionSample> nestedHeaders() {
        return List.of(header("list", List.of("a", 1)), header("map", Map.of("a", Map.of("b", 2L))));
    }

    static String withoutPrefix(String name) {
        return name.replaceFirst("^(header|annotation|footer) ", "");
    }

    static byte[] bytes(Object value) {
        return value instanceof byte[] bytes ? bytes : value.toString().getBytes(UTF_8);
    }

    /** Reads a binary field as text if it is ASCII. */
    static Object textOrBytes(byte[] bytes) {
        return bytes != null && new String(bytes, UTF_8).matches("\\p{Print}*") ? new String(bytes, UTF_8) : bytes;
    }
}
