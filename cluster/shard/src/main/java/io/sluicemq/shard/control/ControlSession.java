package io.sluicemq.shard.control;

import io.sluicemq.api.shard.ShardHandshake;
import io.sluicemq.api.shard.ShardHandshake.Purpose;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.shard.control.ControlFrame.Type;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The home loop's side of one {@link ControlConnection}: the verification of the peer, then requests. */
@LoopOwned
final class ControlSession implements ControlConnection.Handler {

    private record Pending(CompletableFuture<byte[]> response, long bytes) {}

    private final ShardMesh mesh;
    /** Precedes the reasons for failure: the URL of a dialed connection, otherwise empty. */
    private final String prefix;
    private final Map<Long, Pending> pending = new LinkedHashMap<>();
    private @Nullable ControlConnection connection;
    private String peer = "";
    /** The latest secret that both shards are known to have. */
    private String secret = "";
    private int version;
    private boolean verifying;
    private boolean verified;
    private boolean verifiedByPeer;
    private boolean closed;
    private long nextId;
    private long pendingBytes;

    ControlSession(ShardMesh mesh, String prefix) {
        this.mesh = mesh;
        this.prefix = prefix;
    }

    String secret() {
        return secret;
    }

    void setSecret(String next) {
        secret = next;
    }

    boolean isDialed() {
        return !prefix.isEmpty();
    }

    boolean isEstablished() {
        return verified && verifiedByPeer;
    }

    @Override
    public void onAuthenticated(ControlConnection authenticated, ShardHandshake handshake) {
        String name = handshake.peer();
        String proved = handshake.secret();
        int negotiated = handshake.version();
        boolean probe = handshake.purpose() == Purpose.MEMBERSHIP;
        mesh.post(() -> {
            connection = authenticated;
            peer = name;
            secret = proved;
            version = negotiated;
            if (probe) {
                closed = true; // the end of a probe says nothing about the control connection of its shard
                send(ControlFrame.of(Type.HELLO, mesh.verifier().membership()));
                close("the probe is answered");
            } else if (mesh.admit(name, this) instanceof String refusal) {
                close(refusal);
            } else {
                send(ControlFrame.of(Type.HELLO, mesh.verifier().hello()));
            }
        });
    }

    @Override
    public void onFrame(ControlFrame frame) {
        mesh.post(() -> {
            if (closed) {
                return;
            }
            if (frame.type() == Type.HELLO && !verifying) {
                verifying = true;
                verify(frame.body());
            } else if (frame.type() == Type.READY && verifying && !verifiedByPeer) {
                verifiedByPeer = true;
                reportIfEstablished();
            } else if (frame.type() == Type.REQUEST && isEstablished()) {
                serve(frame);
            } else if ((frame.type() == Type.RESPONSE || frame.type() == Type.FAILURE)
                    && pending.remove(frame.id()) instanceof Pending request) {
                addPending(-request.bytes);
                if (frame.type() == Type.RESPONSE) {
                    request.response.complete(frame.body());
                } else {
                    request.response.completeExceptionally(
                            new ShardRequestException("shard " + peer + ": " + frame.text()));
                }
            } else {
                close("protocol error: unexpected " + frame.type());
            }
        });
    }

    private void verify(byte[] hello) {
        var _ = call(() -> mesh.verifier().verify(peer, hello)).whenComplete((_, error) -> mesh.post(() -> {
            if (error != null) {
                close(reasonOf(error));
            } else if (!closed) {
                verified = true;
                send(ControlFrame.of(Type.READY, ControlFrame.EMPTY));
                reportIfEstablished();
            }
        }));
    }

    private void reportIfEstablished() {
        if (isEstablished()) {
            mesh.onEstablished(peer, version);
        }
    }

    /** The response passes through the home loop, so it follows the requests that the service has sent before. */
    private void serve(ControlFrame request) {
        var _ = call(() -> mesh.service(request.text()).handle(peer, request.body()))
                .thenApply(ControlSession::checkSize)
                .whenComplete((body, error) -> mesh.post(() -> send(error == null
                        ? new ControlFrame(Type.RESPONSE, request.id(), "", body)
                        : new ControlFrame(Type.FAILURE, request.id(), reasonOf(error), ControlFrame.EMPTY))));
    }

    /** Turns an exception of the task into a failed future. */
    private static <T> CompletableFuture<T> call(Supplier<CompletableFuture<T>> task) {
        return CompletableFuture.completedFuture(task).thenCompose(Supplier::get);
    }

    /** @param error of a dependent stage, which wraps the original failure */
    private static String reasonOf(Throwable error) {
        Throwable cause = Objects.requireNonNullElse(error.getCause(), error);
        return Objects.requireNonNullElse(cause.getMessage(), cause.toString());
    }

    private static byte[] checkSize(byte[] response) {
        if (response.length > ShardMesh.MAX_BODY_BYTES) {
            throw new ShardRequestException("the response exceeds " + (ShardMesh.MAX_BODY_BYTES >> 20) + " MiB");
        }
        return response;
    }

    void request(String service, byte[] body, CompletableFuture<byte[]> response) {
        ControlFrame frame = new ControlFrame(Type.REQUEST, nextId++, service, body);
        if (body.length > ShardMesh.MAX_BODY_BYTES) {
            response.completeExceptionally(new ShardRequestException(
                    "the request to shard " + peer + " exceeds " + (ShardMesh.MAX_BODY_BYTES >> 20) + " MiB"));
        } else if (pendingBytes + frame.bytes() > ShardMesh.MAX_PENDING_BYTES) {
            response.completeExceptionally(new ShardRequestException("shard " + peer + " has too many unanswered"
                    + " requests: the limit is " + (ShardMesh.MAX_PENDING_BYTES >> 20) + " MiB"));
        } else {
            addPending(frame.bytes());
            pending.put(frame.id(), new Pending(response, frame.bytes()));
            send(frame);
        }
    }

    private void addPending(long deltaBytes) {
        pendingBytes += deltaBytes;
        mesh.pendingBytes.add(deltaBytes);
    }

    private void send(ControlFrame frame) {
        ControlConnection target = Objects.requireNonNull(connection);
        target.loop().execute(() -> target.send(frame));
    }

    void close(String reason) {
        ControlConnection target = Objects.requireNonNull(connection);
        target.loop().execute(() -> target.close(reason));
        end(peer, reason);
    }

    @Override
    public void onClosed(ShardHandshake handshake, String reason) {
        if (handshake.purpose() != Purpose.MEMBERSHIP) {
            String name = handshake.peer();
            mesh.post(() -> end(name, reason));
        }
    }

    private void end(String name, String reason) {
        if (!closed) {
            closed = true;
            mesh.onEnded(name, this, prefix + reason);
            List<Pending> unanswered = List.copyOf(pending.values());
            pending.clear();
            addPending(-pendingBytes);
            unanswered.forEach(each -> each.response.completeExceptionally(new ShardRequestException(
                    "shard " + name + " did not answer (" + reason + "); the outcome of the request is unknown")));
        }
    }
}
