package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.OptionType;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The values of {@link StorageConfigKeys#STORAGE}. Sizes are in bytes.
 *
 * @param sync one of {@link StorageConfigKeys#SYNC_MODES}
 * @param maxSize total size of all segments, or {@link StorageConfigKeys#NO_MAX_SIZE}
 */
public record StorageConfig(String sync, Duration syncInterval, long diskFreeLimit, int segmentSize, long maxSize) {

    static StorageConfig of(ConfigValues storage, @Nullable Path data) {
        return new StorageConfig(
                storage.get(StorageConfigKeys.SYNC),
                storage.get(StorageConfigKeys.SYNC_INTERVAL),
                Math.max(storage.get(StorageConfigKeys.DISK_FREE_LIMIT),
                        shareOfDisk(data, 100 - storage.get(StorageConfigKeys.MAX_DISK_USAGE))),
                Math.toIntExact(storage.get(StorageConfigKeys.SEGMENT_SIZE)),
                storage.get(StorageConfigKeys.STORAGE_MAX_SIZE));
    }

    /** The data directory may not exist yet, so this measures the file system of its nearest ancestor. */
    private static long shareOfDisk(@Nullable Path data, int percent) {
        if (percent == 0) {
            return 0;
        }
        Path existing = Objects.requireNonNullElse(data, Path.of("")).toAbsolutePath();
        while (!Files.exists(existing) && existing.getParent() instanceof Path parent) {
            existing = parent;
        }
        return OptionType.percentOf(existing.toFile().getTotalSpace(), percent);
    }
}
