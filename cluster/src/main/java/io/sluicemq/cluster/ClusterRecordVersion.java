package io.sluicemq.cluster;

import io.sluicemq.store.disk.RecordVersion;
import io.sluicemq.store.replica.Epoch;
import io.sluicemq.store.replica.EpochEndedException;
import io.sluicemq.store.replica.Replica;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * The {@link RecordVersion} that a cluster writes. It is a replicated document, so every node learns of an increase
 * before it receives a record of the new version.
 */
final class ClusterRecordVersion {
    static final String DOCUMENT = "record-version";

    private ClusterRecordVersion() {}

    /** Returns the version as far as the replica has applied it. */
    static int of(@Nullable Replica replica) {
        byte[] stored = replica == null ? null : replica.documents().get(DOCUMENT);
        return stored == null ? RecordVersion.V1.number() : ByteBuffer.wrap(stored).getInt();
    }

    /**
     * Raises a version that this build cannot write, before the epoch's first record. A member that cannot read the
     * result then stops, instead of failing when it becomes the leader.
     */
    static CompletableFuture<Epoch> makeWritable(Epoch epoch, int readable) {
        int oldest = Math.min(readable, RecordVersion.OLDEST_WRITABLE.number());
        if (epoch.disk().recordVersion() >= oldest) {
            return CompletableFuture.completedFuture(epoch);
        }
        // The caller's thread applies the change, so it must not wait for it.
        return CompletableFuture.supplyAsync(() -> {
            try {
                epoch.putDocument(DOCUMENT, encode(oldest));
                return epoch;
            } catch (EpochEndedException e) {
                epoch.close();
                throw new CompletionException(e);
            }
        }, Thread.ofPlatform().daemon().name("sluicemq-record-version")::start);
    }

    static byte[] encode(int version) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(version).array();
    }

    /** Returns why a node that reads versions up to {@code readable} cannot be a member, or empty if it can. */
    static Optional<String> objection(String node, int readable, int written) {
        return readable >= written
                ? Optional.empty()
                : Optional.of("the journal has record version " + written + ", but node " + node
                        + " reads only versions up to " + readable
                        + "; upgrade it, or raise its cluster.max-record-version");
    }
}
