package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;

/** The client IDs in use in a virtual host; an exclusive ID has one holder. Owned by the host's home loop. */
@LoopOwned
final class ClientIdRegistry {

    private static final int EXCLUSIVE = -1;

    /** The number of holders of each ID, or {@link #EXCLUSIVE}. */
    private final Map<String, Integer> holders = new HashMap<>();

    /** Returns false if the ID is in use and either its holder or the caller requires exclusive use. */
    boolean acquire(String clientId, boolean exclusive) {
        int others = holders.getOrDefault(clientId, 0);
        if (others == EXCLUSIVE || exclusive && others > 0) {
            return false;
        }
        holders.put(clientId, exclusive ? EXCLUSIVE : others + 1);
        return true;
    }

    void release(String clientId) {
        holders.compute(clientId, (_, count) -> requireNonNull(count) <= 1 ? null : count - 1);
    }
}
