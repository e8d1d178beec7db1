package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A picocli mixin for {@code --shard}. */
final class ShardOption {

    @Option(names = "--shard", paramLabel = "NAME", description = "Use only this shard (default: all).")
    private @Nullable String shard;

    /** Restricts the client's requests to the chosen shard, and returns the client. */
    HttpApiClient restrict(HttpApiClient api) {
        api.restrictTo(shard);
        return api;
    }
}
