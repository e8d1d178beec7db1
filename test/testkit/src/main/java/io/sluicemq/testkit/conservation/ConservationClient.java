package io.sluicemq.testkit.conservation;

import io.sluicemq.testkit.conservation.ConservationBroker.Wire;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** A client that never blocks, so that one thread can run it together with a simulated broker. */
abstract class ConservationClient {

    /** @param settle acknowledges the delivery if its argument is true, and otherwise rejects it */
    record Received(String address, String body, Consumer<Boolean> settle) {}

    final String name;
    final StringBuilder input = new StringBuilder();

    /** Null while the client is offline. */
    Wire wire;

    private final Map<Integer, Runnable> requests = new HashMap<>();
    private int lastRequest;
    private boolean closing;

    ConservationClient(String name) {
        this.name = name;
    }

    /** Logs in and subscribes. */
    abstract void connect(ConservationBroker broker);

    /** Handles the first frame of the input, and returns its length, or 0 if it is incomplete. */
    abstract int readFrame(Consumer<Received> receiver);

    abstract void writeDisconnect();

    /** Goes offline once the broker has processed everything that the client has sent. */
    final void disconnect() {
        closing = true;
        writeDisconnect();
    }

    final void abort() {
        if (wire != null) {
            wire.close();
        }
        wire = null;
        closing = false;
        input.setLength(0);
        requests.clear();
    }

    final boolean isIdle() {
        return requests.isEmpty() && !closing;
    }

    final int request(Runnable onResponse) {
        lastRequest = lastRequest % 0xFFFF + 1;
        requests.put(lastRequest, onResponse);
        return lastRequest;
    }

    final void onResponse(int request) {
        requests.remove(request).run();
    }

    final void poll(Consumer<Received> receiver) {
        String bytes = wire == null ? "" : wire.read();
        if (bytes == null && !closing) {
            throw new AssertionError("the broker disconnected " + name);
        } else if (bytes == null) {
            abort();
            return;
        }
        input.append(bytes);
        for (int length = readFrame(receiver); length > 0; length = readFrame(receiver)) {
            input.delete(0, length);
        }
    }

    /** An MQTT 5 client with a persistent session, whose subscriptions have QoS 1 and No Local. */
    static final class Mqtt extends ConservationClient {

        private final String user;
        private final int maxPacketBytes;
        private final List<String> filters;

        Mqtt(String name, String user, int maxPacketBytes, String... filters) {
            super(name);
            this.user = user;
            this.maxPacketBytes = maxPacketBytes;
            this.filters = List.of(filters);
        }

        private static String int16(int value) {
            return "" + (char) (value >> 8 & 0xFF) + (char) (value & 0xFF);
        }

        private static String text(String value) {
            return int16(value.length()) + value;
        }

        private static String varint(int value) {
            return value < 128 ? "" + (char) value : (char) (value & 127 | 128) + varint(value >> 7);
        }

        private void write(int type, String content) {
            wire.write((char) type + varint(content.length()) + content);
        }

        @Override
        void connect(ConservationBroker broker) {
            wire = broker.connect(true);
            String sessionExpiry = (char) 0x11 + int16(-1) + int16(-1);
            String properties = sessionExpiry + (char) 0x27 + int16(maxPacketBytes >> 16) + int16(maxPacketBytes);
            write(0x10, text("MQTT") + (char) 5 + (char) 0xC0 + int16(0) + varint(properties.length()) + properties
                    + text(name) + text(user) + text("secret"));
            filters.forEach(filter -> write(0x82, int16(request(() -> {})) + varint(0) + text(filter) + (char) 5));
        }

        void publish(String address, String body, Runnable confirmed) {
            write(0x32, text(address.replace('.', '/')) + int16(request(confirmed)) + varint(0) + body);
        }

        @Override
        void writeDisconnect() {
            write(0xE0, "");
        }

        @Override
        int readFrame(Consumer<Received> receiver) {
            Span content = sectionAt(input, 1);
            if (input.length() < content.end()) {
                return 0;
            }
            onPacket(input.charAt(0) >> 4, input.substring(content.start(), content.end()), receiver);
            return content.end();
        }

        private record Span(int start, int end) {}

        /** Locates the section behind a variable-length size. An incomplete one ends beyond the input. */
        private static Span sectionAt(CharSequence input, int sizeAt) {
            int length = 0;
            int at = sizeAt;
            do {
                if (at >= input.length()) {
                    return new Span(at, Integer.MAX_VALUE);
                }
                length |= (input.charAt(at) & 127) << 7 * (at - sizeAt);
            } while (input.charAt(at++) > 127);
            return new Span(at, at + length);
        }

        private void onPacket(int type, String content, Consumer<Received> receiver) {
            int first = content.length() < 2 ? 0 : content.charAt(0) << 8 | content.charAt(1);
            if (type == 3) { // PUBLISH
                String id = content.substring(2 + first, 4 + first);
                receiver.accept(new Received(content.substring(2, 2 + first).replace('/', '.'),
                        content.substring(sectionAt(content, 4 + first).end()),
                        accepted -> write(0x40, id + (char) (accepted ? 0 : 0x80))));
            } else if ((type == 4 || type == 9) && content.chars().skip(2).allMatch(reason -> reason < 0x80)) {
                onResponse(first); // PUBACK or SUBACK
            } else if (type != 2 || content.charAt(1) != 0) { // not a successful CONNACK
                throw new AssertionError(name + " received an error in a packet of type " + type + ": " + content);
            }
        }
    }

    /** A STOMP 1.2 client that consumes the queue with its name. */
    static final class Stomp extends ConservationClient {

        private final String nack;

        /** @param nack the start of the frame that rejects a message */
        Stomp(String queue, String nack) {
            super(queue);
            this.nack = nack;
        }

        private void call(String head, String body, Runnable onReceipt) {
            wire.write(head + "\nreceipt:" + request(onReceipt) + "\n\n" + body + "\0");
        }

        @Override
        void connect(ConservationBroker broker) {
            wire = broker.connect(false);
            wire.write("CONNECT\naccept-version:1.2\nlogin:ann\npasscode:secret\n\n\0");
            call("SUBSCRIBE\nid:1\nack:client-individual\ndestination:/queue/" + name, "", () -> {});
        }

        void send(String destination, String body, boolean persistent, boolean transacted, Runnable confirmed) {
            String head = "SEND\ndestination:" + destination + "\npersistent:" + persistent;
            if (transacted) {
                wire.write("BEGIN\ntransaction:t\n\n\0" + head + "\ntransaction:t\n\n" + body + "\0");
                call("COMMIT\ntransaction:t", "", confirmed);
            } else {
                call(head, body, confirmed);
            }
        }

        @Override
        void writeDisconnect() {
            call("DISCONNECT", "", this::abort);
        }

        @Override
        int readFrame(Consumer<Received> receiver) {
            int end = input.indexOf("\0");
            if (end < 0) {
                return 0;
            }
            String[] frame = input.substring(0, end).stripLeading().split("\n\n", 2);
            Map<String, String> headers = new HashMap<>();
            frame[0].lines().skip(1).map(line -> line.split(":", 2)).forEach(each -> headers.put(each[0], each[1]));
            if (frame[0].startsWith("MESSAGE")) {
                receiver.accept(new Received(headers.get("destination").substring("/queue/".length()), frame[1],
                        accepted -> wire.write((accepted ? "ACK" : nack) + "\nid:" + headers.get("ack") + "\n\n\0")));
            } else if (frame[0].startsWith("RECEIPT")) {
                onResponse(Integer.parseInt(headers.get("receipt-id")));
            } else if (!frame[0].startsWith("CONNECTED")) {
                throw new AssertionError(name + " received " + frame[0]);
            }
            return end + 1;
        }
    }
}
