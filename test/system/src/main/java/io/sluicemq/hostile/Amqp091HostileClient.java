package io.sluicemq.hostile;

import io.sluicemq.protocol.amqp091.codec.RawFrame;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;

/** A stateless AMQP 0-9-1 client that sends arbitrary bytes and never responds automatically. Not thread-safe. */
public final class Amqp091HostileClient implements AutoCloseable {

    private static final int READ_TIMEOUT_MILLIS = 20_000;

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;

    private Amqp091HostileClient(Socket socket) throws IOException {
        this.socket = socket;
        this.in = new BufferedInputStream(socket.getInputStream());
        this.out = socket.getOutputStream();
    }

    public static Amqp091HostileClient connect(int port) throws IOException {
        return connect(port, 0);
    }

    /** Connects without sending anything. A receive buffer size of 0 selects the system default. */
    public static Amqp091HostileClient connect(int port, int receiveBufferBytes) throws IOException {
        Socket socket = new Socket();
        if (receiveBufferBytes > 0) {
            socket.setReceiveBufferSize(receiveBufferBytes);
        }
        socket.setTcpNoDelay(true);
        socket.setSoTimeout(READ_TIMEOUT_MILLIS);
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), READ_TIMEOUT_MILLIS);
        return new Amqp091HostileClient(socket);
    }

    /** Connects, logs in as guest and opens the virtual host {@code /} with the broker's limits and no heartbeats. */
    public static Amqp091HostileClient open(int port) throws IOException {
        return open(port, 0, 2047, 131_072, 0);
    }

    /** Like {@link #open(int)}, with custom limits. */
    public static Amqp091HostileClient open(int port, int receiveBufferBytes, int channelMax, int frameMax,
            int heartbeat)
            throws IOException {
        Amqp091HostileClient peer = connect(port, receiveBufferBytes);
        peer.send(RawFrames.protocolHeader());
        peer.expect(0, 10, 10);
        peer.send(RawFrames.startOkPlain("guest", "guest"));
        peer.expect(0, 10, 30);
        peer.send(RawFrames.tuneOk(channelMax, frameMax, heartbeat), RawFrames.connectionOpen("/"));
        peer.expect(0, 10, 41);
        return peer;
    }

    /** As {@link #open(int)}, and opens channel 1. */
    public static Amqp091HostileClient withChannel(int port) throws IOException {
        return open(port).channel(1);
    }

    /** Opens a channel and waits for open-ok. */
    public Amqp091HostileClient channel(int number) throws IOException {
        send(RawFrames.channelOpen(number));
        expect(number, 20, 11);
        return this;
    }

    /** Declares a transient, non-exclusive queue without arguments. */
    public Amqp091HostileClient queue(int channel, String name) throws IOException {
        send(RawFrames.queueDeclare(channel, name, none -> {}, false, false, false, false, false));
        expect(channel, 50, 11);
        return this;
    }

    /** Sends raw bytes, blocking while the broker does not read. */
    public void send(byte[]... parts) throws IOException {
        out.write(parts.length == 1 ? parts[0] : RawFrames.join(parts));
        out.flush();
    }

    /** Reads the next frame; returns null on end of stream or reset. */
    public RawFrame read() throws IOException {
        try {
            return RawFrame.read(in);
        } catch (EOFException | SocketException e) {
            return null;
        }
    }

    /** Asserts that the next frame other than a heartbeat is this method on this channel. */
    public RawFrame expect(int channel, int classId, int methodId) throws IOException {
        RawFrame frame = read();
        while (frame != null && frame.type() == 8) {
            frame = read();
        }
        if (frame == null || frame.channel() != channel || !frame.isMethod(classId, methodId)) {
            throw new AssertionError(
                    "expected method " + classId + "." + methodId + " on channel " + channel + ", read " + frame);
        }
        return frame;
    }

    /** Skips frames until this method arrives on this channel. */
    public RawFrame skipTo(int channel, int classId, int methodId) throws IOException {
        RawFrame frame = read();
        while (frame != null && !(frame.channel() == channel && frame.isMethod(classId, methodId))) {
            frame = read();
        }
        if (frame == null) {
            throw new AssertionError("the stream ended before method " + classId + "." + methodId);
        }
        return frame;
    }

    /** Skips to connection.close and returns its reply code, or 0 if the stream ends first. */
    public int connectionCloseCode() throws IOException {
        for (RawFrame frame = read(); frame != null; frame = read()) {
            if (frame.isMethod(10, 50)) {
                return frame.closeCode();
            }
        }
        return 0;
    }

    /** Skips to channel.close and returns its reply code. */
    public int channelCloseCode(int channel) throws IOException {
        return skipTo(channel, 20, 40).closeCode();
    }

    /** Reads up to the end of the stream; fails if the broker keeps it open. */
    public void readToEnd() throws IOException {
        byte[] sink = new byte[8192];
        try {
            while (in.read(sink) >= 0) {}
        } catch (SocketTimeoutException e) {
            throw new AssertionError("the broker keeps the connection open", e);
        } catch (SocketException e) {
            // A reset also ends the stream.
        }
    }

    /** Declares the queue passively and returns how many messages are ready in it. */
    public long depth(int channel, String queue) throws IOException {
        send(RawFrames.queueDeclare(channel, queue, none -> {}, true));
        ByteBuffer response = skipTo(channel, 50, 11).arguments();
        RawFrame.shortString(response);
        return response.getInt() & 0xFFFFFFFFL;
    }

    public void closeGracefully() throws IOException {
        send(RawFrames.connectionClose(200, "bye"));
        skipTo(0, 10, 51);
        close();
    }

    public Amqp091HostileClient readTimeout(int millis) throws IOException {
        socket.setSoTimeout(millis);
        return this;
    }

    /** Half-closes the socket. */
    public void shutdownOutput() throws IOException {
        socket.shutdownOutput();
    }

    /** Closes with a TCP reset. */
    public void reset() throws IOException {
        socket.setSoLinger(true, 0);
        socket.close();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
