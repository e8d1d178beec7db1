package io.sluicemq.broker.engine;

import io.sluicemq.store.DamagedLog;
import io.sluicemq.store.Log;
import io.sluicemq.store.LogOptions;
import io.sluicemq.store.RecoveryReport;
import io.sluicemq.store.Workers;
import io.sluicemq.store.disk.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;

/**
 * An open journal and the state recovered from it, from which the engine starts. Close it after the engine's final
 * checkpoint and before the loops stop.
 */
public final class BrokerStore implements AutoCloseable {

    private final Log log;
    private final Recovery recovery;

    private BrokerStore(Log log, Recovery recovery) {
        this.log = log;
        this.recovery = recovery;
    }

    /**
     * Opens the journal and replays it from the last checkpoint. Blocks; needs exclusive use of the data directory.
     *
     * @throws DamagedLog if durable data is missing; no file is modified
     * @throws IOException if the journal is unreadable or contains records unknown to this version
     */
    public static BrokerStore open(Disk disk, LogOptions options, Workers workers) throws IOException {
        Recovery recovery = new Recovery();
        try {
            Log log = Log.open(disk, options, workers, recovery);
            recovery.finish(log);
            return new BrokerStore(log, recovery);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    public RecoveryReport report() {
        return log.recovery();
    }

    /** Names of the virtual hosts with recovered queues or exchanges. */
    public Collection<String> virtualHosts() {
        return recovery.hosts();
    }

    public int queues() {
        return recovery.queueCount();
    }

    /** The number of recovered messages in all queues. */
    public long messages() {
        return recovery.messageCount();
    }

    public Log log() {
        return log;
    }

    Recovery recovery() {
        return recovery;
    }

    /** Flushes and syncs the journal, blocking until done. Later appends are rejected. */
    @Override
    public void close() {
        log.close();
    }
}
