package io.sluicemq.broker.checkpoint;

import io.sluicemq.api.admin.CompactionView;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.store.Journal;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Reclaims all space that the journal can free now, at an operator's request. Any thread may call it. */
public final class RequestedCompaction {

    private record Request(long initialBytes, CompletableFuture<Void> result) {}

    private final Journal journal;
    private final CheckpointCoordinator checkpoints;
    private final SnapshotRef<@Nullable Request> latest = new SnapshotRef<>(null);

    public RequestedCompaction(Journal journal, CheckpointCoordinator checkpoints) {
        this.journal = journal;
        this.checkpoints = checkpoints;
    }

    /** Starts a compaction unless one is running. Calls must not overlap. */
    public void start() {
        Request before = latest.get();
        if (before == null || before.result.isDone()) {
            long initialBytes = segmentBytes(journal.segmentUsage());
            // The second pass frees the segments that the first one has kept for the index blocks of a checkpoint.
            latest.publish(new Request(initialBytes, pass().thenCompose(_ -> pass())));
        }
    }

    /** The journal compacts and deletes only the segments that both checkpoints cover. */
    private CompletableFuture<Void> pass() {
        return checkpoints.checkpoint().thenCompose(_ -> checkpoints.checkpoint()).thenCompose(_ -> {
            CompletableFuture<Void> done = new CompletableFuture<>();
            journal.compactAll(() -> done.complete(null));
            return done;
        });
    }

    public CompactionView view() {
        Request request = latest.get();
        String state = "none";
        String error = null;
        if (request != null && request.result.isCompletedExceptionally()) {
            state = "failed";
            error = request.result.exceptionNow().getMessage();
        } else if (request != null && !request.result.isDone() && journal.state().isFinal()) {
            state = "failed";
            error = journal.state().reason();
        } else if (request != null) {
            state = request.result.isDone() ? "completed" : "running";
        }
        List<Journal.SegmentUsage> segments = journal.segmentUsage();
        return new CompactionView(state, request == null ? 0 : request.initialBytes, segmentBytes(segments),
                segments.stream().mapToLong(Journal.SegmentUsage::retainedBytes).sum(), error);
    }

    private static long segmentBytes(List<Journal.SegmentUsage> segments) {
        return segments.stream().mapToLong(each -> each.end() - each.start()).sum();
    }
}
