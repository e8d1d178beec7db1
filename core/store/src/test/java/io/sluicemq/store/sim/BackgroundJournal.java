package io.sluicemq.store.sim;

import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.JournalWorkerScheduler;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.testkit.ManualLoopGroup;
import java.io.IOException;
import java.io.UncheckedIOException;

/** An empty journal for tests that are not about storage. Its workers run whenever the loops are idle. */
public final class BackgroundJournal {
    private static final JournalOptions OPTIONS = JournalOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withBuffers(256, 32 << 10)
            .withReads(1, 64, 1 << 20, 4 << 10);

    /** Usually {@code RecoveredBrokerState::open}. */
    public interface Opener<T> {
        T open(Disk disk, JournalOptions options, JournalWorkerScheduler workers) throws IOException;
    }

    private BackgroundJournal() {}

    public static <T> T open(ManualLoopGroup loops, Opener<T> opener) {
        return open(loops, new SimulatedDisk(), opener);
    }

    public static <T> T open(ManualLoopGroup loops, Disk disk, Opener<T> opener) {
        ManualWorkerScheduler workers = new ManualWorkerScheduler(loops::nanoTime);
        loops.whenIdle(workers::runAll);
        try {
            return opener.open(disk, OPTIONS, workers);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
