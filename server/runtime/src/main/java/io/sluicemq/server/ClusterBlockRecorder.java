package io.sluicemq.server;

import io.sluicemq.api.admin.ClusterAdmin;
import io.sluicemq.api.blocking.BlockingEpisode.Note;
import io.sluicemq.api.blocking.BlockingEpisode.Subject;
import io.sluicemq.api.blocking.BlockingEpisodeBuffer;
import io.sluicemq.api.blocking.BlockingEpisodes;
import io.sluicemq.base.Loop;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Records when this node knows no leader or waits for replication. Outlives the node's engines. Thread-safe. */
final class ClusterBlockRecorder {

    private static final Logger LOG = LoggerFactory.getLogger(ClusterBlockRecorder.class);
    private static final long LIMIT_BYTES = 256 << 10;

    private final Loop loop;
    private final BlockingEpisodeBuffer episodes;
    private final Supplier<ClusterAdmin> cluster;

    /** @param cluster returns null while the node starts */
    ClusterBlockRecorder(Loop loop, Supplier<ClusterAdmin> cluster) {
        this.loop = loop;
        this.episodes = new BlockingEpisodeBuffer(loop, LIMIT_BYTES);
        this.cluster = cluster;
    }

    void setLeaderless(boolean leaderless) {
        update("leadership", "no leader is known", leaderless);
    }

    void setCommitDelayed(boolean delayed) {
        update("replication", "confirms wait for a majority", delayed);
    }

    private void update(String name, String reason, boolean blocked) {
        Subject subject = new Subject("", "cluster", name);
        BlockingEpisodeBuffer.CauseSampler sampler = new BlockingEpisodeBuffer.CauseSampler() {
            @Override
            public String reason() {
                return reason;
            }

            @Override
            public CompletableFuture<List<Note>> causes(boolean lasting) {
                return CompletableFuture.supplyAsync(() -> Stream.ofNullable(cluster.get())
                        .flatMap(each -> each.status().blockedReason().stream())
                        .map(text -> new Note("", text))
                        .toList(), Thread::startVirtualThread);
            }
        };
        try {
            loop.execute(blocked ? () -> episodes.onBlocked(subject, sampler) : () -> episodes.onUnblocked(subject));
        } catch (RejectedExecutionException e) {
            LOG.debug("Cluster event after shutdown: {}", e.toString());
        }
    }

    CompletableFuture<BlockingEpisodes> episodes() {
        return CompletableFuture.supplyAsync(episodes::snapshot, loop::execute);
    }
}
