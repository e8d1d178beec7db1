package io.sluicemq.protocol.openwire;

import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.Loop;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Lets a client that reconnects replace its previous connection, which may be half-open and still own its client ID,
 * subscriptions and temporary destinations. The state is confined to the home loop; any loop may call the methods.
 */
final class FailoverRegistry {
    record Key(String virtualHost, String user, String connectionId) implements Comparable<Key> {
        @Override
        public int compareTo(Key other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    private record Claim(ProtocolConnection connection, Runnable granted) {
        void grant() {
            connection.loop().execute(granted);
        }
    }

    private final Loop home;

    /** The first claim of each list is granted, and all but the last are closing. */
    private final Map<Key, List<Claim>> claims = new HashMap<>();

    FailoverRegistry(Loop home) {
        this.home = home;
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
            if (queue.isEmpty()) {
                claims.remove(key);
            } else if (granted) {
                queue.getFirst().grant();
            }
        });
    }
}
