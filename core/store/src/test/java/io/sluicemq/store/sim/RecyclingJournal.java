package io.sluicemq.store.sim;

import io.sluicemq.store.Journal;
import io.sluicemq.store.JournalClient;
import io.sluicemq.store.JournalListener;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.JournalReplayVisitor;
import io.sluicemq.store.JournalState;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.testkit.ManualLoop;
import io.sluicemq.testkit.ManualLoopGroup;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.UUID;

/** A manually driven journal without live records, whose segments are recycled as soon as checkpoints cover them. */
public final class RecyclingJournal implements JournalListener, JournalReplayVisitor, AutoCloseable {
    /** Not a type of the broker, whose compaction would parse the record. */
    private static final int RECORD_TYPE = 200;

    public final Journal journal;
    private final ManualLoopGroup loops = new ManualLoopGroup(1);
    private final ManualLoop loop = loops.get(0);
    private final JournalClient client;

    public RecyclingJournal(Disk disk, JournalOptions options, UUID id) throws IOException {
        var workers = new ManualWorkerScheduler(loops::nanoTime);
        loops.whenIdle(workers::runAll);
        journal = Journal.open(disk, options, workers, this, id);
        client = journal.attach(loop, this);
        journal.start(null);
        loops.runAll();
    }

    /** Writes and syncs a record, and returns its position. */
    public long append(byte[] payload) {
        long position = loop.call(() -> {
            long claimed = client.claim(payload.length);
            client.payload().put(payload);
            client.commit(RECORD_TYPE);
            return claimed;
        });
        loops.runAll();
        return position;
    }

    /** Appends records, each followed by a checkpoint, until one is in the given segment, counting from 0. */
    public void fillUntilSegment(int number, byte[] payload) {
        while (journal.end() < (long) number * journal.options().segmentBytes()) {
            append(payload);
            checkpoint();
        }
    }

    public void checkpoint() {
        journal.beginCheckpoint(journal.end()).commit(loop, failure -> {
            if (failure != null) {
                throw new UncheckedIOException(failure);
            }
        });
        loops.runAll();
    }

    public void advance(long nanos) {
        loops.advance(nanos);
        loops.runAll();
    }

    @Override
    public void close() {
        journal.close();
    }

    @Override
    public void onDurable(long position) {}

    @Override
    public void onCapacity() {}

    @Override
    public void onStateChanged(JournalState state) {}

    @Override
    public void checkpoint(long position, ByteBuffer chunk) {}

    @Override
    public void record(long position, int type, ByteBuffer payload) {}

    @Override
    public void moved(long from, long to, int type, ByteBuffer payload) {}
}
