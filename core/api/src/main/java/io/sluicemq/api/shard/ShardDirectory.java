package io.sluicemq.api.shard;

import io.sluicemq.api.link.LinkUrl;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Tells where each virtual host is served. Thread-safe; no method blocks. */
public interface ShardDirectory {

    /** Where a virtual host is served now. */
    sealed interface Location {

        /** This shard serves the virtual host . */
        record Here() implements Location {}

        /** @param urls the messaging listener of each node of that shard; never empty */
        record Elsewhere(String shard, List<LinkUrl> urls) implements Location {}

        /** @param reason a phrase for the client's error message */
        record Unavailable(String reason) implements Location {}

        /** No shard has a virtual host of that name. */
        record Unknown() implements Location {}
    }

    Location locate(String virtualHost);

    /** Returns why this shard cannot resolve the names of virtual hosts, or null if it can. */
    @Nullable
    String refusal();

    /** Returns an ID that all shards share, and that clients may see. */
    String id();
}
