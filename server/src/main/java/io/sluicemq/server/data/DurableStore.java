package io.sluicemq.server.data;

import io.sluicemq.base.LogEvent;
import io.sluicemq.broker.engine.BrokerStore;
import io.sluicemq.server.config.LimitsConfig;
import io.sluicemq.server.config.StorageConfig;
import io.sluicemq.store.DamagedLog;
import io.sluicemq.store.ForeignLog;
import io.sluicemq.store.LogOptions;
import io.sluicemq.store.RecoveryReport;
import io.sluicemq.store.SyncMode;
import io.sluicemq.store.WorkerThreads;
import io.sluicemq.store.disk.FolderDisk;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens the journal in the {@code log} subdirectory of a data directory. */
public final class DurableStore {

    private static final Logger LOG = LoggerFactory.getLogger(DurableStore.class);

    private static final String LOG_FOLDER = "log";
    /** Record space for routing keys, queue ids and history, in addition to the message body and header. */
    private static final int MOST_BESIDE = 4 << 20;

    private DurableStore() {}

    /**
     * Opens and recovers the journal.
     *
     * @throws DataFolderRefused if it is corrupt, has an unsupported format or refers to unknown virtual hosts
     */
    public static BrokerStore open(
            DataFolder folder, StorageConfig config, List<String> virtualHosts, LimitsConfig limits)
            throws DataFolderRefused {
        Path path = folder.path().resolve(LOG_FOLDER);
        String refusal = "cannot use the journal in " + path + ": ";
        long began = System.nanoTime();
        BrokerStore store;
        try {
            Files.createDirectories(path);
            store = BrokerStore.open(
                    new FolderDisk(path), options(config, limits), new WorkerThreads("sluicemq-"));
        } catch (DamagedLog e) {
            throw new DataFolderRefused(e.getMessage() + "; nothing was changed", e);
        } catch (ForeignLog e) {
            throw new DataFolderRefused(refusal + e.getMessage(), e);
        } catch (IOException e) {
            throw new DataFolderRefused(refusal + reason(e), e);
        }
        for (String host : store.virtualHosts()) {
            if (!virtualHosts.contains(host)) {
                store.close();
                throw new DataFolderRefused(refusal + "it contains queues or exchanges of virtual host '" + host
                        + "', which is not listed in virtual-hosts");
            }
        }
        report(store, path, System.nanoTime() - began);
        return store;
    }

    private static String reason(IOException e) {
        return switch (e) {
            case AccessDeniedException denied -> "permission denied for " + denied.getFile();
            case FileSystemException failure when failure.getReason() == null ->
                failure.getFile() + ": " + failure.getClass().getSimpleName();
            default -> e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
        };
    }

    private static LogOptions options(StorageConfig config, LimitsConfig limits) {
        SyncMode sync =
                switch (config.sync()) {
                    case "always" -> new SyncMode.Always();
                    case "interval" -> new SyncMode.Interval(config.syncInterval().toMillis());
                    case "os" -> new SyncMode.Os();
                    default -> throw new IllegalArgumentException("unknown storage.sync mode: " + config.sync());
                };
        return LogOptions.defaults()
                .withSync(sync)
                .withSegmentBytes(config.segmentSize())
                .withFreeSpaceFloorBytes(config.freeSpaceFloor())
                .withMaxBytes(config.maxSize())
                .withMaxRecordBytes(limits.maxMessageSize() + limits.frameMax() + MOST_BESIDE);
    }

    private static void report(BrokerStore store, Path path, long nanos) {
        RecoveryReport found = store.report();
        LogEvent.LOG_READ.log(LOG,
                "Recovered journal {}: {} queues, {} messages; checkpoint at {}, replayed {} MiB in {} ms",
                path,
                store.queues(),
                store.messages(),
                found.checkpoint(),
                found.scannedBytes() >> 20,
                TimeUnit.NANOSECONDS.toMillis(nanos));
    }
}
