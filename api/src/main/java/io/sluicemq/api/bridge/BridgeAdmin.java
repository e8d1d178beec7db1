package io.sluicemq.api.bridge;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Admin operations on bridges and federations. Thread-safe. */
public interface BridgeAdmin {

    CompletableFuture<List<BridgeStatus>> status();

    /** Makes an entry's in-doubt messages ready again, marked as redelivered, and returns their number. */
    CompletableFuture<Long> release(String virtualHost, String name);
}
