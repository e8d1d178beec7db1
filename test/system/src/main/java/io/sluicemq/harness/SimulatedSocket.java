package io.sluicemq.harness;

import io.netty.buffer.Unpooled;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.testkit.TestDeadline;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.List;

/** Connects a raw client to a {@link DeterministicBroker}. A read runs the event loops, and its timeout is simulated time. */
final class SimulatedSocket extends Socket {

    private final DeterministicBroker broker;
    private final List<Protocol> protocols;
    private final ByteArrayOutputStream unsent = new ByteArrayOutputStream();
    private ByteArrayInputStream received = new ByteArrayInputStream(new byte[0]);
    private int timeoutMillis = TestDeadline.MILLIS;

    /** Null until the first bytes have identified the protocol. */
    private DeterministicBroker.Client client;

    SimulatedSocket(DeterministicBroker broker, List<Protocol> protocols) {
        this.broker = broker;
        this.protocols = protocols;
    }

    DeterministicBroker.Client client() {
        return client;
    }

    @Override
    public OutputStream getOutputStream() {
        return new OutputStream() {
            @Override
            public void write(int value) {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) {
                unsent.write(bytes, offset, length);
                send();
            }
        };
    }

    private void send() {
        byte[] bytes = unsent.toByteArray();
        for (Protocol protocol : protocols) {
            if (client == null && protocol.match(Unpooled.wrappedBuffer(bytes)) == Protocol.Match.YES) {
                client = broker.connect(_ -> protocol);
            }
        }
        if (client != null) {
            unsent.reset();
            client.wire().receive(bytes);
            client.wire().loop().runAll();
        }
    }

    @Override
    public InputStream getInputStream() {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                return awaitOutput().read();
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                return awaitOutput().read(bytes, offset, length);
            }

            @Override
            public int available() {
                if (received.available() == 0 && client != null) {
                    broker.advanceMillis(0);
                    received = new ByteArrayInputStream(client.takeOutput());
                }
                return received.available();
            }
        };
    }

    private ByteArrayInputStream awaitOutput() throws SocketTimeoutException {
        for (int waited = 0; received.available() == 0; waited++) {
            if (client == null || waited > timeoutMillis) {
                throw new SocketTimeoutException("the simulated broker has sent nothing");
            }
            broker.advanceMillis(Math.min(waited, 1));
            received = new ByteArrayInputStream(client.takeOutput());
            if (client.wire().ended()) {
                break;
            }
        }
        return received;
    }

    @Override
    public void setSoTimeout(int millis) {
        timeoutMillis = millis;
    }

    @Override
    public void close() throws IOException {
        if (client != null) {
            broker.disconnect(client);
        }
        super.close();
    }
}
