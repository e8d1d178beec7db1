package io.sluicemq.management.http;

import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * Forwards a follower's API requests to the cluster's leader, and serves those of other nodes. Requests about the node
 * itself, and all requests while no leader is known, are handled locally. Thread-safe.
 */
public final class LeaderForwarder {

    /** The first byte of a call, which the ID of the request follows. */
    private static final int REQUEST = 1;

    private static final int NEXT_PART = 2;
    private static final int CANCEL = 3;

    /** Longer than the leader's own timeout, whose error is more specific. */
    private static final Duration TIMEOUT = Duration.ofSeconds(35);

    private static final Pattern LOCAL_PATH = Pattern.compile(
            "/api/(cluster|reload|internal/users-file|health(?!/checks/alarms)|healthchecks)(/.*)?");

    /** Delivers a request, at most once, to {@link #serve} on the leader. */
    public interface LeaderCall {
        byte[] call(byte[] request, Duration timeout) throws IOException;
    }

    private final BooleanSupplier follower;
    private final LeaderCall leader;
    private final Map<String, ForwardedResponse> responses = new ConcurrentHashMap<>();
    private volatile @Nullable Supplier<HttpApi.Responder> local;

    /** @param follower whether another node is known to lead */
    public LeaderForwarder(BooleanSupplier follower, LeaderCall leader) {
        this.follower = follower;
        this.leader = leader;
    }

    /** Sets the API that serves the requests of other nodes; it must not forward them again. */
    public void start(Supplier<HttpApi.Responder> api) {
        local = api;
    }

    boolean forwards(String path) {
        return follower.getAsBoolean() && path.startsWith("/api/") && !LOCAL_PATH.matcher(path).matches();
    }

    /** Sends a POST to the leader, as a client of the admin socket would. Blocks. */
    public ObjectNode post(String path, ObjectNode body) {
        ApiResponse response = forward(new HttpApi.Request("POST", path, Map.of(),
                Map.of("content-type", ApiResponse.JSON), () -> ApiJson.bytes(body), ApiRequest.ADMIN_SOCKET));
        ObjectNode json = ApiJson.read(response.body());
        if (response.status() == 503) {
            throw new ClusterUnavailableException(json.path("reason").asString(), null);
        }
        if (response.status() != 200) {
            throw new IllegalStateException(json.path("reason").asString());
        }
        return json;
    }

    /** The body of a large response arrives from the leader as the client reads it. */
    ApiResponse forward(HttpApi.Request request) {
        String id = UUID.randomUUID().toString();
        try {
            byte[] part = call(REQUEST, id, out -> ForwardedHttpCodec.writeRequest(new DataOutputStream(out), request));
            ApiResponse first = ForwardedHttpCodec.readResponse(new ByteArrayInputStream(part, 0, part.length - 1));
            return ForwardedResponse.isLast(part)
                    ? first
                    : new ApiResponse(first.status(), first.contentType(), new byte[0], first.headers(),
                            out -> copyParts(id, first.bytes(), ForwardedResponse.needsConfirmation(part), out));
        } catch (IOException e) {
            throw new ClusterUnavailableException(
                    "no response from the leader (" + e.getMessage() + "); the outcome of the operation is unknown", e);
        }
    }

    private void copyParts(String id, byte[] first, boolean complete, OutputStream out) throws IOException {
        boolean flushed = false;
        try {
            out.write(first);
            boolean confirm = complete;
            byte[] part;
            do {
                if (confirm) {
                    out.flush();
                    flushed = true;
                }
                part = call(NEXT_PART, id, _ -> {});
                out.write(part, 0, part.length - 1);
                confirm = ForwardedResponse.needsConfirmation(part);
            } while (!ForwardedResponse.isLast(part));
        } catch (IOException e) {
            if (flushed) {
                return; // the leader may have removed the messages, so the client must not discard them
            }
            try {
                call(CANCEL, id, _ -> {}); // otherwise the leader holds the rest until its timeout
            } catch (IOException notCancelled) {
                e.addSuppressed(notCancelled);
            }
            throw e;
        }
    }

    private byte[] call(int type, String id, ApiResponse.BodyWriter payload) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(type);
        new DataOutputStream(out).writeUTF(id);
        payload.writeTo(out);
        return leader.call(out.toByteArray(), TIMEOUT);
    }

    /** Serves another node's call. Blocks. */
    public byte[] serve(byte[] call) throws IOException {
        ByteArrayInputStream in = new ByteArrayInputStream(call);
        int type = in.read();
        String id = new DataInputStream(in).readUTF();
        ForwardedResponse response = type == REQUEST ? respond(id, in) : responses.get(id);
        if (response == null) {
            throw new IOException("the leader no longer has the response");
        }
        return switch (type) {
            case REQUEST, NEXT_PART -> response.nextPart();
            case CANCEL -> {
                response.cancel();
                yield new byte[0];
            }
            default -> throw new IOException("unknown type of forwarded request");
        };
    }

    private ForwardedResponse respond(String id, ByteArrayInputStream request) throws IOException {
        ApiResponse result = local == null
                ? ApiResponse.error(503, "unavailable", "the leader is starting")
                : local.get().respond(ForwardedHttpCodec.readRequest(request));
        ForwardedResponse response = new ForwardedResponse(result, () -> responses.remove(id));
        responses.put(id, response);
        response.start();
        return response;
    }
}
