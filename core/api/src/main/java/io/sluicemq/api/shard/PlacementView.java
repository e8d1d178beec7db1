package io.sluicemq.api.shard;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The placements that are in effect on this shard. Thread-safe; no method blocks. */
public interface PlacementView {

    /** Returns the placement of every virtual host by name. It is empty until this shard has joined the others. */
    Map<String, Placement> placements();

    /** Returns why this shard does not serve the virtual host itself, as an error message, or null if it does. */
    @Nullable
    String refusal(String virtualHost);

    /** Runs the listener, which must not block, after the results of the other methods may have changed. */
    void addListener(Runnable listener);
}
