package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigValues;
import java.time.Duration;

/**
 * The values of {@link StorageConfigKeys#STORAGE}. Sizes are in bytes.
 *
 * @param sync one of {@link StorageConfigKeys#SYNC_MODES}
 * @param maxSize total size of all segments, or {@link StorageConfigKeys#NO_MAX_SIZE}
 */
public record StorageConfig(String sync, Duration syncInterval, long diskFreeLimit, int segmentSize, long maxSize) {

    static StorageConfig of(ConfigValues storage) {
        return new StorageConfig(
                storage.get(StorageConfigKeys.SYNC),
                storage.get(StorageConfigKeys.SYNC_INTERVAL),
                storage.get(StorageConfigKeys.DISK_FREE_LIMIT),
                Math.toIntExact(storage.get(StorageConfigKeys.SEGMENT_SIZE)),
                storage.get(StorageConfigKeys.STORAGE_MAX_SIZE));
    }
}
