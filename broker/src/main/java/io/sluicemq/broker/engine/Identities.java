package io.sluicemq.broker.engine;

import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;

/** The client IDs in use in a virtual host; an exclusive ID has one holder. Owned by the host's home loop. */
@LoopOwned
final class Identities {

    private static final int SOLE = -1;

    /** The number of holders of each ID, or {@link #SOLE}. */
    private final Map<String, Integer> holders = new HashMap<>();

    /** Returns false if the ID is in use and either its holder or the caller requires exclusive use. */
    boolean take(String identity, boolean sole) {
        int others = holders.getOrDefault(identity, 0);
        if (others == SOLE || sole && others > 0) {
            return false;
        }
        holders.put(identity, sole ? SOLE : others + 1);
        return true;
    }

    void release(String identity) {
        int left = holders.get(identity) - 1;
        if (left <= 0) {
            holders.remove(identity);
        } else {
            holders.put(identity, left);
        }
    }
}
