package io.sluicemq.management;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedSelectorException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * The Unix domain socket {@value #FILE} in the data directory, accessible only to the user that runs the broker. Each
 * connection carries one JSON request line and one JSON response line:
 * <pre>
 * {"command": "why", …}      {"answer": {…}}   or   {"error": "reason"}
 * </pre>
 *
 * <p>A dedicated thread serves all peers, so they cannot block the broker. Slow or oversized requests are rejected.
 *
 * <p>Invariants: the file is never accessible to other users. It exists only while the broker listens, or after a crash
 * until the next start replaces it. The process must own the directory exclusively.
 */
public final class AdminSocket implements AutoCloseable {

    public static final String FILE = "admin.sock";

    /** Private directory in which the socket is created. Shorter than {@link #FILE} because path length is limited. */
    private static final String STAGING_DIRECTORY = ".admin";

    private static final int MAX_PEERS = 16;
    private static final long ACCEPT_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(1);
    static final int MAX_REQUEST_BYTES = 64 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(AdminSocket.class);
    private static final JsonMapper JSON = JsonMapper.builder().build();

    public interface Handler {

        /**
         * Handles a request on the socket thread; blocking delays other peers.
         *
         * @return the response, completed on any thread; a failure's message is sent to the peer
         * @throws IllegalArgumentException if the request is invalid
         */
        CompletableFuture<ObjectNode> handle(ObjectNode request);
    }

    private final Path file;
    private final ServerSocketChannel server;
    private final Selector selector;
    /** Has no interest set during the backoff after a failed accept. Socket thread only. */
    private final SelectionKey acceptKey;
    private long acceptAgainNanos;
    private final Handler handler;
    private final long timeoutNanos;
    private final Thread thread;
    private final LogRateLimiter acceptFailures = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10));
    private final LogRateLimiter commandFailures = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10));
    private final Queue<Runnable> responses = new ConcurrentLinkedQueue<>();
    private final List<Peer> peers = new ArrayList<>();
    private volatile boolean closing;

    private AdminSocket(
            Path file, ServerSocketChannel server, Selector selector, SelectionKey acceptKey, Handler handler,
            Duration timeout) {
        this.acceptKey = acceptKey;
        this.file = file;
        this.server = server;
        this.selector = selector;
        this.handler = handler;
        this.timeoutNanos = timeout.toNanos();
        this.thread = Thread.ofPlatform().daemon().name("sluicemq-admin").unstarted(this::serve);
    }

    /** Opens the socket with a 30-second timeout. */
    public static AdminSocket open(Path directory, Handler handler) throws IOException {
        return open(directory, Duration.ofSeconds(30), handler);
    }

    /**
     * Starts listening, replacing a stale socket file.
     *
     * @param timeout applies separately to reading the request, handling it, and each write
     * @throws IOException if binding fails, for example because the path is too long (107 bytes on Linux)
     */
    static AdminSocket open(Path directory, Duration timeout, Handler handler) throws IOException {
        Path file = directory.resolve(FILE);
        ServerSocketChannel server = null;
        Selector selector = null;
        try {
            server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
            bind(server, directory, file);
            server.configureBlocking(false);
            selector = Selector.open();
            SelectionKey acceptKey = server.register(selector, SelectionKey.OP_ACCEPT);
            AdminSocket socket = new AdminSocket(file, server, selector, acceptKey, handler, timeout);
            socket.thread.start();
            server = null;
            selector = null;
            return socket;
        } finally {
            if (selector != null) {
                selector.close();
            }
            if (server != null) {
                server.close();
            }
        }
    }

    private static void bind(ServerSocketChannel server, Path directory, Path file) throws IOException {
        FileStore store = Files.getFileStore(directory);
        if (!store.supportsFileAttributeView(PosixFileAttributeView.class)) {
            Files.deleteIfExists(file);
            server.bind(UnixDomainSocketAddress.of(file)); // protected only by the directory's permissions
            return;
        }
        // Write permission allows connecting, and the initial mode depends on the umask: bind in a private directory.
        Path staging = directory.resolve(STAGING_DIRECTORY);
        Path fresh = staging.resolve("s");
        Files.deleteIfExists(fresh);
        Files.deleteIfExists(staging);
        Files.createDirectory(
                staging, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        try {
            server.bind(UnixDomainSocketAddress.of(fresh));
            // The longer final path must also be a valid socket address.
            UnixDomainSocketAddress.of(file);
            Files.setPosixFilePermissions(fresh, PosixFilePermissions.fromString("rw-------"));
            Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(fresh);
            Files.deleteIfExists(staging);
        }
    }

    public Path file() {
        return file;
    }

    /** Disconnects all peers and deletes the socket file. */
    @Override
    public void close() {
        closing = true;
        selector.wakeup();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void serve() {
        try {
            while (!closing) {
                selector.select(this::serve, selectTimeoutMillis());
                for (Runnable response = responses.poll(); response != null; response = responses.poll()) {
                    response.run();
                }
                expirePeers();
                resumeAccepting();
            }
        } catch (IOException | ClosedSelectorException e) {
            LogEvent.ADMIN_SOCKET_FAILED.log(LOG, "Admin socket {} stopped listening: {}", file, e.toString());
        } finally {
            cleanUp();
        }
    }

    private void cleanUp() {
        List.copyOf(peers).forEach(Peer::close);
        try {
            server.close();
            selector.close();
            Files.deleteIfExists(file);
        } catch (IOException e) {
            LogEvent.ADMIN_SOCKET_NOT_CLOSED.log(LOG, "Failed to close admin socket {}: {}", file, e.toString());
        }
    }

    private void serve(SelectionKey key) {
        if (key.attachment() instanceof Peer peer) {
            peer.serve();
        } else {
            accept();
        }
    }

    private void accept() {
        try {
            SocketChannel channel = server.accept();
            if (channel == null) {
                return;
            }
            Peer peer = new Peer(channel);
            peers.add(peer);
            peer.begin();
        } catch (IOException e) {
            long now = System.nanoTime();
            LogEvent.ADMIN_ACCEPT_FAILED.log(LOG, acceptFailures, now,
                    "Failed to accept a connection on admin socket {}: {}", file, e.toString());
            // Usually file descriptors are exhausted, so an immediate retry would fail too.
            acceptKey.interestOps(0);
            acceptAgainNanos = now + ACCEPT_BACKOFF_NANOS;
        }
    }

    private void resumeAccepting() {
        if (acceptKey.interestOps() == 0 && acceptAgainNanos - System.nanoTime() <= 0) {
            acceptKey.interestOps(SelectionKey.OP_ACCEPT);
        }
    }

    /** Returns the time until the next peer deadline or the end of the backoff; 0 for no timeout. */
    private long selectTimeoutMillis() {
        long now = System.nanoTime();
        long first = acceptKey.interestOps() == 0 ? acceptAgainNanos - now : Long.MAX_VALUE;
        for (Peer peer : peers) {
            first = Math.min(first, peer.deadlineNanos - now);
        }
        return first == Long.MAX_VALUE ? 0 : Math.max(1, first / 1_000_000 + 1);
    }

    private void expirePeers() {
        long now = System.nanoTime();
        for (Peer peer : List.copyOf(peers)) {
            if (peer.deadlineNanos - now <= 0) {
                peer.onTimeout();
            }
        }
    }

    private static byte[] line(String key, JsonNode value) {
        ObjectNode node = JSON.createObjectNode();
        node.set(key, value);
        return (JSON.writeValueAsString(node) + "\n").getBytes(StandardCharsets.UTF_8);
    }

    /** One client connection. Socket thread only. */
    private final class Peer {

        private final SocketChannel channel;
        private ByteBuffer in = ByteBuffer.allocate(1024);
        private ByteBuffer out;
        private boolean dispatched;
        private SelectionKey key;
        private long deadlineNanos;

        Peer(SocketChannel channel) {
            this.channel = channel;
            resetDeadline();
        }

        private void resetDeadline() {
            deadlineNanos = System.nanoTime() + timeoutNanos;
        }

        void begin() throws IOException {
            channel.configureBlocking(false);
            key = channel.register(selector, SelectionKey.OP_READ, this);
            if (peers.size() > MAX_PEERS) {
                fail("admin socket connection limit of " + MAX_PEERS + " reached; try again");
            }
        }

        void serve() {
            try {
                if (out != null) {
                    write();
                } else {
                    read();
                }
            } catch (IOException e) {
                close(); // the peer disconnected
            }
        }

        private void read() throws IOException {
            int count = channel.read(in);
            if (count < 0) {
                close();
                return;
            }
            int end = lineEnd();
            if (end >= 0) {
                dispatch(new String(in.array(), 0, end, StandardCharsets.UTF_8));
            } else if (in.position() >= MAX_REQUEST_BYTES) {
                fail("the request is longer than " + MAX_REQUEST_BYTES + " bytes");
            } else if (!in.hasRemaining()) {
                in = ByteBuffer.allocate(in.capacity() * 2).put(in.flip());
            }
        }

        private int lineEnd() {
            for (int i = 0; i < in.position(); i++) {
                if (in.get(i) == '\n') {
                    return i;
                }
            }
            return -1;
        }

        private void dispatch(String line) throws IOException {
            dispatched = true;
            key.interestOps(0);
            resetDeadline();
            CompletableFuture<ObjectNode> response;
            try {
                response = handler.handle(request(line));
            } catch (IllegalArgumentException e) {
                fail(e.getMessage());
                return;
            } catch (RuntimeException e) {
                LogEvent.COMMAND_FAILED.log(LOG, commandFailures, System.nanoTime(), "Internal error in admin command",
                        e);
                fail("the command failed: " + e);
                return;
            }
            response.whenComplete((node, failure) -> {
                responses.add(() -> onResponse(node, failure));
                selector.wakeup();
            });
        }

        private static ObjectNode request(String line) {
            try {
                if (JSON.readTree(line) instanceof ObjectNode object) {
                    return object;
                }
            } catch (JacksonException e) {
                throw new IllegalArgumentException("the request is not JSON: " + e.getOriginalMessage(), e);
            }
            throw new IllegalArgumentException("the request is not a JSON object: expected {\"command\": …}");
        }

        private void onResponse(ObjectNode node, Throwable failure) {
            if (out != null || !channel.isOpen()) {
                return; // already timed out
            }
            try {
                if (failure == null) {
                    respond(line("answer", node));
                } else {
                    Throwable cause = failure instanceof CompletionException && failure.getCause() != null
                            ? failure.getCause()
                            : failure;
                    fail(cause.getMessage() == null ? cause.toString() : cause.getMessage());
                }
            } catch (IOException e) {
                close();
            }
        }

        private void fail(String message) throws IOException {
            respond(line("error", JSON.getNodeFactory().stringNode(message)));
        }

        private void respond(byte[] bytes) throws IOException {
            out = ByteBuffer.wrap(bytes);
            resetDeadline();
            write();
        }

        private void write() throws IOException {
            if (channel.write(out) > 0) {
                resetDeadline();
            }
            if (out.hasRemaining()) {
                key.interestOps(SelectionKey.OP_WRITE);
            } else {
                close();
            }
        }

        void onTimeout() {
            try {
                if (out == null) {
                    fail(dispatched
                            ? "timeout waiting for the command to complete"
                            : "timeout waiting for the request");
                } else {
                    close();
                }
            } catch (IOException e) {
                close();
            }
        }

        void close() {
            peers.remove(this);
            try {
                channel.close();
            } catch (IOException e) {
                LOG.debug("Failed to close a connection on admin socket {}", file, e);
            }
        }
    }
}
