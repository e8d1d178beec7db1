package io.sluicemq.broker.vhost;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.journal.TopologyRecord.SharedDeletion;
import io.sluicemq.broker.journal.TopologyRecord.SharedProgress;
import io.sluicemq.broker.recovery.RecoveredVirtualHost;
import io.sluicemq.store.disk.RecordVersion;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The stored log of the deletions of shared definitions. The owner numbers them, and keeps each until
 * all shards have applied it. Every shard keeps the number of the last one that it has applied, its mark. Owned by the
 * host's home loop.
 */
@LoopOwned
public final class DeletionLog {

    private static final int ENTRY_BYTES = 256;

    private final VirtualHost host;
    private final NavigableMap<Long, SharedDeletion> entries = new TreeMap<>();
    private long mark;
    private long trimmed;
    private boolean servedAlone;

    DeletionLog(VirtualHost host) {
        this.host = host;
    }

    /** Returns 0 if this shard has never exchanged definitions with another. */
    public long mark() {
        return mark;
    }

    /**
     * Whether this shard has served clients without the owner since it last caught up. With a mark of 0, whether it has
     * become the owner before its first catch-up.
     */
    public boolean hasServedAlone() {
        return servedAlone;
    }

    /** Raises the mark, if the number is higher, and sets {@link #hasServedAlone}. */
    public void update(long number, boolean alone) {
        if (number > mark || alone != servedAlone) {
            mark = Math.max(mark, number);
            servedAlone = alone;
            append(progress());
        }
    }

    /** Returns a new number. It follows the clock, so an owner that is restored from a backup does not repeat one. */
    public long nextNumber() {
        return Math.max(mark + 1, TimeUnit.MILLISECONDS.toMicros(host.home().loop.currentTimeMillis()));
    }

    public void add(long number, byte[] command) {
        SharedDeletion entry = new SharedDeletion(host.name(), number, command);
        put(entry);
        append(entry);
    }

    private void put(SharedDeletion entry) {
        entries.put(entry.number(), entry);
        mark = Math.max(mark, entry.number());
        host.topology().budget.restore(ENTRY_BYTES + entry.command().length);
    }

    /** Returns the commands with higher numbers, in order. */
    public List<byte[]> after(long number) {
        return entries.tailMap(number, false).values().stream().map(SharedDeletion::command).toList();
    }

    /** Removes the deletions up to and including a number. */
    public void trim(long number) {
        Map<Long, SharedDeletion> applied = entries.headMap(number, true);
        if (!applied.isEmpty()) {
            applied.values().forEach(entry -> host.topology().budget.release(ENTRY_BYTES + entry.command().length));
            applied.clear();
            trimmed = number;
            append(progress());
        }
    }

    private SharedProgress progress() {
        return new SharedProgress(host.name(), mark, trimmed, servedAlone);
    }

    private void append(TopologyRecord record) {
        if (canJournal()) {
            host.home().requireJournal().append(record);
        }
    }

    private boolean canJournal() {
        return host.home().journal() != null && host.home().requireJournal().canWrite(RecordVersion.V2);
    }

    List<TopologyRecord> durableRecords() {
        return (mark == 0 && !servedAlone) || !canJournal()
                ? List.of()
                : Stream.<TopologyRecord>concat(entries.values().stream(), Stream.of(progress())).toList();
    }

    /** Call on the start-up thread. */
    void restore(RecoveredVirtualHost recovered) {
        if (recovered.sharedProgress() instanceof SharedProgress progress) {
            mark = progress.mark();
            servedAlone = progress.servedAlone();
        }
        recovered.sharedDeletions().forEach(this::put);
    }
}
