package io.sluicemq.management;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** A blocking client for the {@link AdminSocket} of a local broker. */
public final class AdminSocketClient {

    private static final JsonMapper JSON = JsonMapper.builder().build();

    private AdminSocketClient() {}

    /**
     * Sends one request and returns the response.
     *
     * @param directory the data directory; a relative path stays relative because socket path length is limited
     * @param timeout the timeout for the whole exchange
     */
    public static JsonNode request(Path directory, ObjectNode request, Duration timeout)
            throws AdminSocketUnreachableException, AdminRequestFailedException {
        Path file = directory.resolve(AdminSocket.FILE);
        String line = send(directory, file, JSON.writeValueAsString(request) + "\n", timeout);
        JsonNode response;
        try {
            response = JSON.readTree(line);
        } catch (JacksonException e) {
            throw new AdminSocketUnreachableException("incomplete response from admin socket " + file, e);
        }
        if (response.hasNonNull("error")) {
            throw new AdminRequestFailedException(response.get("error").asString());
        }
        if (!response.hasNonNull("answer")) {
            throw new AdminSocketUnreachableException("incomplete response from admin socket " + file, null);
        }
        return response.get("answer");
    }

    private static String send(Path directory, Path file, String request, Duration timeout)
            throws AdminSocketUnreachableException {
        if (!Files.isDirectory(directory)) {
            throw new AdminSocketUnreachableException("data directory " + directory + " not found; set it with --data",
                    null);
        }
        if (Files.notExists(file)) {
            throw new AdminSocketUnreachableException("no broker is running: " + file + " not found", null);
        }
        try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            CompletableFuture<String> response = new CompletableFuture<>();
            // Channel reads have no timeout; closing the channel aborts them.
            Thread.ofVirtual().start(() -> {
                try {
                    response.complete(exchange(channel, file, request));
                } catch (IOException | RuntimeException e) {
                    response.completeExceptionally(e);
                }
            });
            return response.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AdminSocketUnreachableException(
                    "admin socket response timeout after " + timeout.toSeconds() + " s on " + file, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AdminSocketUnreachableException("interrupted while waiting for the broker's response", e);
        } catch (ExecutionException e) {
            throw unreachable(directory, file, e.getCause());
        } catch (IOException e) {
            throw unreachable(directory, file, e);
        }
    }

    private static AdminSocketUnreachableException unreachable(Path directory, Path file, Throwable failure) {
        if (failure instanceof ConnectException) {
            return new AdminSocketUnreachableException(
                    "no broker is running on " + directory + ": connection refused at " + file, failure);
        }
        String reason = failure.getMessage() == null ? failure.toString() : failure.getMessage();
        return new AdminSocketUnreachableException("cannot use admin socket " + file + ": " + reason + hint(reason),
                failure);
    }

    private static String hint(String reason) {
        if (reason.contains("too long")) {
            return "; change to a nearby directory and use a relative path";
        }
        return reason.contains("ermission") ? "; run this command as the user that runs the broker" : "";
    }

    private static String exchange(SocketChannel channel, Path file, String request) throws IOException {
        channel.connect(UnixDomainSocketAddress.of(file));
        ByteBuffer out = ByteBuffer.wrap(request.getBytes(StandardCharsets.UTF_8));
        IOException failure = null;
        try {
            while (out.hasRemaining()) {
                channel.write(out);
            }
        } catch (IOException e) {
            failure = e; // the broker may have sent an error and closed; prefer that error
        }
        ByteArrayOutputStream response = new ByteArrayOutputStream();
        ByteBuffer in = ByteBuffer.allocate(16 << 10);
        try {
            while (!endsLine(in) && channel.read(in.clear()) >= 0) {
                response.write(in.array(), 0, in.position());
            }
        } catch (IOException e) {
            failure = failure == null ? e : failure;
        }
        if (response.size() == 0 && failure != null) {
            throw failure;
        }
        return response.toString(StandardCharsets.UTF_8);
    }

    private static boolean endsLine(ByteBuffer in) {
        return in.position() > 0 && in.get(in.position() - 1) == '\n';
    }
}
