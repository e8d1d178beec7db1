package io.sluicemq.adminclient;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One HTTP/1.1 request on the admin socket, and the stream of its response body (RFC 9112, 6 and 7.1). A read
 * throws an {@link IOException} if the body is truncated or the broker is silent for too long. Not thread-safe.
 */
public final class AdminSocketExchange extends InputStream {

    private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.[01] (\\d{3}).*");

    private final SocketChannel channel;
    private final InputStream in;
    private final Duration timeout;
    private final Map<String, String> headers = new HashMap<>();
    private int status;
    private boolean moreChunks;

    /** The unread bytes of the body, or of its current chunk. */
    private long remaining;

    AdminSocketExchange(SocketChannel channel, Duration timeout) {
        this.channel = channel;
        this.in = new BufferedInputStream(Channels.newInputStream(channel));
        this.timeout = timeout;
    }

    /** Sends the request and reads the head of the response. */
    void send(Path socket, String head, byte[] body) throws IOException {
        status = withTimeout(() -> {
            channel.connect(UnixDomainSocketAddress.of(socket));
            Channels.newOutputStream(channel).write(head.getBytes(StandardCharsets.UTF_8));
            try {
                Channels.newOutputStream(channel).write(body);
            } catch (IOException e) {
                // The broker may refuse a large body without reading it, and its response has the reason.
            }
            return readHead();
        });
    }

    private int readHead() throws IOException {
        Matcher statusLine = STATUS_LINE.matcher(readLine());
        if (!statusLine.matches()) {
            throw new IOException("the response is not HTTP");
        }
        for (String line = readLine(); !line.isEmpty(); line = readLine()) {
            String[] field = line.split(": *", 2);
            headers.put(field[0].toLowerCase(Locale.ROOT), field[field.length - 1]);
        }
        moreChunks = header("Transfer-Encoding").isPresent();
        int code = Integer.parseInt(statusLine.group(1));
        if (!moreChunks && header("Content-Length").isEmpty() && code != 204) {
            throw new IOException("the response has neither a length nor chunks");
        }
        remaining = Long.parseLong(header("Content-Length").orElse("0"));
        return code;
    }

    public int status() {
        return status;
    }

    public Optional<String> header(String name) {
        return Optional.ofNullable(headers.get(name.toLowerCase(Locale.ROOT)));
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
        return length == 0 ? 0 : withTimeout(() -> readBody(target, offset, length));
    }

    private int readBody(byte[] target, int offset, int length) throws IOException {
        if (remaining == 0 && moreChunks) {
            String line = readLine(); // empty at the end of the previous chunk
            remaining = Long.parseLong(line.isEmpty() ? readLine() : line, 16);
            moreChunks = remaining > 0;
        }
        if (remaining == 0) {
            return -1;
        }
        int count = in.read(target, offset, (int) Math.min(length, remaining));
        if (count < 0) {
            throw new EOFException("the broker closed the connection");
        }
        remaining -= count;
        return count;
    }

    private String readLine() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("the broker closed the connection");
            }
            line.write(next);
        }
        return line.toString(StandardCharsets.UTF_8).strip();
    }

    private interface BlockingCall {
        int call() throws IOException;
    }

    /** Channels have no timeout, but closing one aborts its calls. */
    private int withTimeout(BlockingCall call) throws IOException {
        CompletableFuture<Boolean> expired = new CompletableFuture<>();
        expired.completeOnTimeout(true, timeout.toMillis(), TimeUnit.MILLISECONDS).thenAccept(late -> {
            if (late) {
                close();
            }
        });
        try {
            return call.call();
        } catch (IOException e) {
            throw expired.isDone() ? new IOException("response timeout after " + timeout.toSeconds() + " s", e) : e;
        } finally {
            expired.complete(false);
        }
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
