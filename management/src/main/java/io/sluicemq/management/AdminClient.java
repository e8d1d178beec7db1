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
public final class AdminClient {

    private static final JsonMapper JSON = JsonMapper.builder().build();

    private AdminClient() {}

    /**
     * Sends one request and returns the response.
     *
     * @param folder the data directory; a relative path stays relative because socket path length is limited
     * @param limit the timeout for the whole exchange
     */
    public static JsonNode ask(Path folder, ObjectNode request, Duration limit) throws AdminUnreachable, AdminRefused {
        Path file = folder.resolve(AdminSocket.FILE);
        String line = talk(folder, file, JSON.writeValueAsString(request) + "\n", limit);
        JsonNode answer;
        try {
            answer = JSON.readTree(line);
        } catch (JacksonException e) {
            throw new AdminUnreachable("incomplete response from " + file, e);
        }
        if (answer.hasNonNull("error")) {
            throw new AdminRefused(answer.get("error").asString());
        }
        if (!answer.hasNonNull("answer")) {
            throw new AdminUnreachable("incomplete response from " + file, null);
        }
        return answer.get("answer");
    }

    private static String talk(Path folder, Path file, String request, Duration limit) throws AdminUnreachable {
        if (!Files.isDirectory(folder)) {
            throw new AdminUnreachable("data directory " + folder + " not found; set it with --data", null);
        }
        if (Files.notExists(file)) {
            throw new AdminUnreachable("no broker is running: " + file + " not found", null);
        }
        try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            CompletableFuture<String> answer = new CompletableFuture<>();
            // Channel reads have no timeout; closing the channel aborts them.
            Thread.ofVirtual().start(() -> {
                try {
                    answer.complete(exchange(channel, file, request));
                } catch (IOException | RuntimeException e) {
                    answer.completeExceptionally(e);
                }
            });
            return answer.get(limit.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AdminUnreachable("response timeout after " + limit.toSeconds() + " s on " + file, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AdminUnreachable("interrupted while waiting for the broker's response", e);
        } catch (ExecutionException e) {
            throw unreachable(folder, file, e.getCause());
        } catch (IOException e) {
            throw unreachable(folder, file, e);
        }
    }

    private static AdminUnreachable unreachable(Path folder, Path file, Throwable failure) {
        if (failure instanceof ConnectException) {
            return new AdminUnreachable("no broker is running on " + folder + ": connection refused at " + file, failure);
        }
        String reason = failure.getMessage() == null ? failure.toString() : failure.getMessage();
        return new AdminUnreachable("cannot use admin socket " + file + ": " + reason + hint(reason), failure);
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
        IOException refused = null;
        try {
            while (out.hasRemaining()) {
                channel.write(out);
            }
        } catch (IOException e) {
            refused = e; // the broker may have sent an error and closed; prefer that error
        }
        ByteArrayOutputStream answer = new ByteArrayOutputStream();
        ByteBuffer in = ByteBuffer.allocate(16 << 10);
        try {
            while (!endsLine(in) && channel.read(in.clear()) >= 0) {
                answer.write(in.array(), 0, in.position());
            }
        } catch (IOException e) {
            refused = refused == null ? e : refused;
        }
        if (answer.size() == 0 && refused != null) {
            throw refused;
        }
        return answer.toString(StandardCharsets.UTF_8);
    }

    private static boolean endsLine(ByteBuffer in) {
        return in.position() > 0 && in.get(in.position() - 1) == '\n';
    }
}
