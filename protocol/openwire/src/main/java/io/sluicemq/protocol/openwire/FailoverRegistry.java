package io.sluicemq.protocol.openwire;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.shard.ShardDirectory;
import io.sluicemq.base.Loop;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Lets a client that reconnects replace its previous connection, which may be half-open and still own its client ID,
 * subscriptions and temporary destinations. The state is confined to the home loop; any loop may call the methods.
 */
final class FailoverRegistry {
    record Key(String virtualHost, String user, String connectionId) {}

    private record Claim(ProtocolConnection connection, Runnable granted) {
        void grant() {
            connection.loop().execute(granted);
        }
    }

    private static final String SERVICE = "openwire.replace";

    private final Loop home;
    private final ShardDirectory shards;

    /** The requests of other shards that wait for the release of a granted claim. */
    private final Map<Key, CompletableFuture<byte[]>> evictions = new HashMap<>();

    /** The first claim of each list is granted, and all but the last are closing. */
    private final Map<Key, List<Claim>> claims = new HashMap<>();

    FailoverRegistry(Loop home, ShardDirectory shards) {
        this.home = home;
        this.shards = shards;
        shards.serve(SERVICE, (_, body) -> evict(new String(body, UTF_8).split("\0", 3)));
    }

    /** Closes the client's connections to other shards, and runs {@code done} on the loop once they are released. */
    void evictElsewhere(Key key, Loop loop, Runnable done) {
        byte[] body = String.join("\0", key.virtualHost(), key.user(), key.connectionId()).getBytes(UTF_8);
        shards.broadcast(SERVICE, body, () -> loop.execute(done));
    }

    private CompletableFuture<byte[]> evict(String[] fields) {
        Key key = new Key(fields[0], fields[1], fields[2]);
        List<Claim> queue = claims.get(key);
        if (queue == null) {
            return CompletableFuture.completedFuture(new byte[0]);
        }
        ProtocolConnection previous = queue.getLast().connection();
        previous.loop().execute(previous::abort);
        return evictions.computeIfAbsent(key, _ -> new CompletableFuture<>());
    }

    /** Closes the previous connections, and runs {@code granted} on the new one's loop once they are released. */
    void claim(Key key, ProtocolConnection connection, Runnable granted) {
        Claim claim = new Claim(connection, granted);
        home.execute(() -> {
            List<Claim> queue = claims.computeIfAbsent(key, _ -> new ArrayList<>(1));
            if (queue.isEmpty()) {
                claim.grant();
            } else {
                ProtocolConnection previous = queue.getLast().connection();
                previous.loop().execute(previous::abort);
            }
            queue.add(claim);
        });
    }

    void release(Key key, ProtocolConnection connection) {
        home.execute(() -> {
            List<Claim> queue = Objects.requireNonNull(claims.get(key));
            boolean granted = queue.getFirst().connection() == connection;
            queue.removeIf(claim -> claim.connection() == connection);
            if (granted && evictions.remove(key) instanceof CompletableFuture<byte[]> eviction) {
                eviction.complete(new byte[0]);
            }
            if (queue.isEmpty()) {
                claims.remove(key);
            } else if (granted) {
                queue.getFirst().grant();
            }
        });
    }
}
