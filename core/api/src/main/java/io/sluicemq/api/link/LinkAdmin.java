package io.sluicemq.api.link;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Admin operations on bridges and federations. Thread-safe. */
public interface LinkAdmin {

    CompletableFuture<List<LinkStatus>> status();

    /** Makes an entry's in-doubt messages ready again, marked as redelivered, and returns their number. */
    CompletableFuture<Long> release(String virtualHost, String name);
}
