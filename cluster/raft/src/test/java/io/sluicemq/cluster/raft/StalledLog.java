package io.sluicemq.cluster.raft;

import java.util.concurrent.CompletableFuture;
import org.apache.ratis.util.CodeInjectionForTesting;

/** Keeps the Ratis server that a member starts next from writing its log, until this is closed. */
public final class StalledLog implements AutoCloseable {
    private static final String WORKER_START = "SegmentedRaftLogWorker.runWorker";

    private final CompletableFuture<Void> released = new CompletableFuture<>();

    public StalledLog(String memberId) {
        CodeInjectionForTesting.put(WORKER_START, (local, _, _) -> {
            if (memberId.equals(String.valueOf(local))) {
                released.join();
            }
            return true;
        });
    }

    public void release() {
        released.complete(null);
    }

    @Override
    public void close() {
        release();
        CodeInjectionForTesting.remove(WORKER_START);
    }
}
