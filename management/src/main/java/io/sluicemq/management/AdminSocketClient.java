package io.sluicemq.management;

import io.sluicemq.management.http.route.ShardRequests;
import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A blocking HTTP client for the {@link AdminSocket}, because the JDK's client cannot use Unix domain sockets. */
public final class AdminSocketClient {

    /** Longer than the broker's own timeouts, whose errors are more specific. */
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    private static final Pattern HEAD = Pattern.compile("HTTP/1\\.[01] (\\d{3}) .*?\r\n\r\n", Pattern.DOTALL);
    private static final Pattern PARTIAL = Pattern.compile("\r\n" + ShardRequests.PARTIAL_HEADER + ": (.*)");
    private static final JsonMapper JSON = JsonMapper.builder().build();

    private AdminSocketClient() {}

    /**
     * @param json the body; an empty object if there is none
     * @param partial the shards that the result lacks, each with the reason
     */
    public record Response(int status, JsonNode json, Optional<String> partial) {

        public boolean isSuccess() {
            return status < 300;
        }

        /** Returns the explanation of an error. */
        public String reason() {
            return json.path("reason").asString(json.path("error").asString("HTTP " + status));
        }
    }

    /**
     * Sends one request, and returns the response whatever its status.
     *
     * @param directory the data directory; a relative path stays relative because socket path length is limited
     * @param target the percent-encoded path and query
     * @param body null if there is none
     */
    public static Response request(Path directory, String method, String target, @Nullable JsonNode body)
            throws AdminSocketUnreachableException {
        Path file = directory.resolve(AdminSocket.FILE);
        String content = body == null ? "" : JSON.writeValueAsString(body);
        // With HTTP/1.0, the response is never chunked and ends with the connection.
        String response = send(directory, file, method + " " + target + " HTTP/1.0\r\n"
                + "Host: localhost\r\n"
                + "Content-Type: application/json\r\n"
                + "Content-Length: " + content.getBytes(StandardCharsets.UTF_8).length + "\r\n\r\n"
                + content);
        String incomplete = "incomplete response from admin socket " + file;
        Matcher head = HEAD.matcher(response);
        if (!head.lookingAt()) {
            throw new AdminSocketUnreachableException(incomplete, null);
        }
        int status = Integer.parseInt(head.group(1));
        try {
            boolean empty = status != 200 && head.end() == response.length();
            return new Response(status, JSON.readValue(empty ? "{}" : response.substring(head.end()), JsonNode.class),
                    PARTIAL.matcher(head.group()).results().map(header -> header.group(1)).findFirst());
        } catch (JacksonException e) {
            throw new AdminSocketUnreachableException(incomplete, e);
        }
    }

    private static String send(Path directory, Path file, String request) throws AdminSocketUnreachableException {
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
            return response.get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AdminSocketUnreachableException(
                    "admin socket response timeout after " + TIMEOUT.toSeconds() + " s on " + file, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AdminSocketUnreachableException("interrupted while waiting for the broker's response", e);
        } catch (ExecutionException e) {
            throw unreachable(directory, file, Objects.requireNonNull(e.getCause()));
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
        Channels.newOutputStream(channel).write(request.getBytes(StandardCharsets.UTF_8));
        return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
    }
}
