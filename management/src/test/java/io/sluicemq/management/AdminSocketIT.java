package io.sluicemq.management;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

class AdminSocketIT {

    private static final JsonMapper JSON = JsonMapper.builder().build();
    private static final Duration LONG = Duration.ofSeconds(20);
    private static final Duration SHORT = Duration.ofMillis(50);

    /** The system temporary directory keeps the socket path short. */
    @TempDir
    Path directory;

    @Test
    void shouldServeOneRequestPerConnection() throws Exception {
        try (AdminSocket socket = AdminSocket.open(directory, AdminSocketIT::echo)) {
            assertThat(request("ä line")).isEqualTo("ä line");
            assertThat(request("x".repeat(50_000))).hasSize(50_000);
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(socket.file())))
                    .isEqualTo("rw-------");
            assertThat(names()).containsExactly("admin.sock");
        }
        assertThat(directory).isEmptyDirectory();
        assertThatThrownBy(() -> request("x"))
                .isInstanceOf(AdminSocketUnreachableException.class)
                .hasMessage("no broker is running: " + directory.resolve("admin.sock") + " not found");
    }

    @Test
    void shouldCompleteRequestsAsynchronouslyInAnyOrder() throws Exception {
        CompletableFuture<ObjectNode> slow = new CompletableFuture<>();
        AdminSocket.Handler commands =
                request -> request.path("text").asString().equals("slow") ? slow : echo(request);
        try (AdminSocket socket = AdminSocket.open(directory, commands)) {
            CompletableFuture<String> first = new CompletableFuture<>();
            Thread.ofVirtual().start(() -> {
                try {
                    first.complete(request("slow"));
                } catch (AdminSocketUnreachableException | AdminRequestFailedException e) {
                    first.completeExceptionally(e);
                }
            });
            assertThat(request("quick")).isEqualTo("quick");
            assertThat(first).isNotDone();

            slow.complete(JSON.createObjectNode().put("text", "at last"));

            assertThat(first.get()).isEqualTo("at last");
            assertThat(socket.file()).exists();
        }
    }

    @Test
    void shouldReportErrorsAndKeepServing() throws Exception {
        AdminSocket.Handler commands = request -> switch (request.path("text").asString()) {
            case "late" -> CompletableFuture.failedFuture(new IllegalStateException("it broke"));
            case "wrong" -> throw new IllegalArgumentException("no such thing");
            default -> echo(request);
        };
        try (AdminSocket socket = AdminSocket.open(directory, commands)) {
            assertThatThrownBy(() -> request("late")).isInstanceOf(AdminRequestFailedException.class)
                    .hasMessage("it broke");
            assertThatThrownBy(() -> request("wrong")).isInstanceOf(AdminRequestFailedException.class)
                    .hasMessage("no such thing");
            assertThat(raw(socket, "nonsense\n")).startsWith("{\"error\":\"the request is not JSON: ");
            assertThat(raw(socket, "[1]\n"))
                    .isEqualTo("{\"error\":\"the request is not a JSON object: expected {\\\"command\\\": …}\"}\n");
            assertThat(raw(socket, "x".repeat(AdminSocket.MAX_REQUEST_BYTES)))
                    .isEqualTo("{\"error\":\"the request is longer than 65536 bytes\"}\n");
            assertThat(request("fine")).isEqualTo("fine");
        }
    }

    @Test
    void shouldReplaceStaleSocket() throws Exception {
        Path file = directory.resolve(AdminSocket.FILE);
        try (ServerSocketChannel dead = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            dead.bind(UnixDomainSocketAddress.of(file));
        }
        Files.createDirectory(directory.resolve(".admin"));
        Files.writeString(directory.resolve(".admin/s"), "");
        assertThat(file).exists();
        assertThatThrownBy(() -> request("x"))
                .isInstanceOf(AdminSocketUnreachableException.class)
                .hasMessage("no broker is running on " + directory + ": connection refused at " + file);

        try (AdminSocket socket = AdminSocket.open(directory, AdminSocketIT::echo)) {
            assertThat(request("here")).isEqualTo("here");
            assertThat(names()).containsExactly("admin.sock");
            assertThat(socket.file()).isEqualTo(file);
        }
    }

    @Test
    void shouldTimeOutRequestsAndResponses() throws Exception {
        AdminSocket.Handler never = request -> new CompletableFuture<>();
        try (AdminSocket socket = AdminSocket.open(directory, SHORT, never)) {
            assertThat(raw(socket, "{\"command\"")).isEqualTo("{\"error\":\"timeout waiting for the request\"}\n");
            assertThatThrownBy(() -> request("x")).isInstanceOf(AdminRequestFailedException.class)
                    .hasMessage("timeout waiting for the command to complete");
        }
    }

    @Test
    void shouldDisconnectPeerThatDoesNotRead() throws Exception {
        AdminSocket.Handler large = request -> CompletableFuture.completedFuture(
                JSON.createObjectNode().put("text", "x".repeat(8 << 20)));
        try (AdminSocket socket = AdminSocket.open(directory, SHORT, large);
                SocketChannel stalled = connect(socket)) {
            stalled.write(ByteBuffer.wrap("{}\n".getBytes(StandardCharsets.UTF_8)));

            // The server closes the connection with most of the response unsent.
            assertThatThrownBy(() -> await().atMost(LONG).until(() -> stalled.write(ByteBuffer.allocate(1)) < 0))
                    .hasStackTraceContaining("Broken pipe");
        }
    }

    @Test
    void shouldLimitConnections() throws Exception {
        List<SocketChannel> idle = new ArrayList<>();
        try (AdminSocket socket = AdminSocket.open(directory, AdminSocketIT::echo)) {
            for (int i = 0; i < 16; i++) {
                idle.add(connect(socket));
            }
            assertThatThrownBy(() -> request("one more"))
                    .hasMessage("admin socket connection limit of 16 reached; try again");

            idle.removeFirst().close();

            await().atMost(LONG).ignoreExceptionsInstanceOf(AdminRequestFailedException.class)
                    .until(() -> request("now"), "now"::equals);
        } finally {
            for (SocketChannel channel : idle) {
                channel.close();
            }
        }
    }

    @Test
    void shouldRejectOverlongSocketPath() throws Exception {
        Path deep = directory;
        while (deep.toString().length() < 120) {
            deep = deep.resolve("a-rather-long-name");
        }
        Path tooDeep = Files.createDirectories(deep);

        assertThatThrownBy(() -> AdminSocket.open(tooDeep, AdminSocketIT::echo))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("too long");
        assertThat(tooDeep).isEmptyDirectory();
        Files.writeString(tooDeep.resolve(AdminSocket.FILE), "");
        assertThatThrownBy(() -> AdminSocketClient.request(tooDeep, JSON.createObjectNode(), LONG))
                .isInstanceOf(AdminSocketUnreachableException.class)
                .hasMessageContaining("too long")
                .hasMessageEndingWith("; change to a nearby directory and use a relative path");
    }

    @Test
    void shouldReportMissingDataDirectory() {
        Path missing = directory.resolve("missing");
        assertThatThrownBy(() -> AdminSocketClient.request(missing, JSON.createObjectNode(), LONG))
                .isInstanceOf(AdminSocketUnreachableException.class)
                .hasMessage("data directory " + missing + " not found; set it with --data");
    }

    private static CompletableFuture<ObjectNode> echo(ObjectNode request) {
        return CompletableFuture.completedFuture(
                JSON.createObjectNode().put("text", request.path("text").asString()));
    }

    private String request(String text) throws AdminSocketUnreachableException, AdminRequestFailedException {
        return AdminSocketClient.request(directory, JSON.createObjectNode().put("text", text), LONG).get("text")
                .asString();
    }

    private static SocketChannel connect(AdminSocket socket) throws IOException {
        return SocketChannel.open(UnixDomainSocketAddress.of(socket.file()));
    }

    /** Sends raw bytes and reads until the connection closes. */
    private static String raw(AdminSocket socket, String bytes) throws IOException {
        try (SocketChannel channel = connect(socket)) {
            ByteBuffer out = ByteBuffer.wrap(bytes.getBytes(StandardCharsets.UTF_8));
            while (out.hasRemaining()) {
                channel.write(out);
            }
            StringBuilder response = new StringBuilder();
            ByteBuffer in = ByteBuffer.allocate(1024);
            while (channel.read(in) >= 0) {
                response.append(StandardCharsets.UTF_8.decode(in.flip()));
                in.clear();
            }
            return response.toString();
        }
    }

    private List<String> names() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }
}
