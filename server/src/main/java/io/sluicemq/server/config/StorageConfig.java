package io.sluicemq.server.config;

import io.sluicemq.base.option.Settings;
import java.time.Duration;

/**
 * The values of {@link StorageSection#STORAGE}. Sizes are in bytes.
 *
 * @param sync one of {@link StorageSection#SYNC_MODES}
 * @param maxSize total size of all segments, or {@link StorageSection#NO_MAX_SIZE}
 */
public record StorageConfig(String sync, Duration syncInterval, long freeSpaceFloor, int segmentSize, long maxSize) {

    static StorageConfig of(Settings storage) {
        return new StorageConfig(
                storage.get(StorageSection.SYNC),
                storage.get(StorageSection.SYNC_INTERVAL),
                storage.get(StorageSection.FREE_SPACE_FLOOR),
                Math.toIntExact(storage.get(StorageSection.SEGMENT_SIZE)),
                storage.get(StorageSection.STORAGE_MAX_SIZE));
    }
}
