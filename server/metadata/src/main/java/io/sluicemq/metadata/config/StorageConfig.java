package io.sluicemq.metadata.config;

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

    /** The space that the sharing rule leaves for small holders must span several segments. */
    private static final int MIN_SEGMENTS = 128;
    private static final int FREE_LIMIT_DIVISOR = 16;

    static StorageConfig of(ConfigValues storage, @Nullable Path data) {
        long diskBytes = diskBytes(data);
        long maxSize = storage.get(StorageConfigKeys.STORAGE_MAX_SIZE);
        long freeLimit = storage.get(StorageConfigKeys.DISK_FREE_LIMIT);
        long segmentSize = storage.get(StorageConfigKeys.SEGMENT_SIZE);
        long knownBytes = diskBytes > 0 ? diskBytes : Long.MAX_VALUE;
        if (!storage.has(StorageConfigKeys.DISK_FREE_LIMIT)) {
            freeLimit = Math.min(freeLimit, knownBytes / FREE_LIMIT_DIVISOR);
        }
        if (!storage.has(StorageConfigKeys.SEGMENT_SIZE)) {
            long journalBytes = maxSize == StorageConfigKeys.NO_MAX_SIZE ? knownBytes : Math.min(knownBytes, maxSize);
            segmentSize = Math.clamp(Long.highestOneBit(journalBytes / MIN_SEGMENTS),
                    Objects.requireNonNull(StorageConfigKeys.SEGMENT_SIZE.min()), segmentSize);
        }
        return new StorageConfig(
                storage.get(StorageConfigKeys.SYNC),
                storage.get(StorageConfigKeys.SYNC_INTERVAL),
                Math.max(freeLimit,
                        OptionType.percentOf(diskBytes, 100 - storage.get(StorageConfigKeys.MAX_DISK_USAGE))),
                Math.toIntExact(segmentSize),
                maxSize);
    }

    /** The data directory may not exist yet, so this measures the file system of its nearest ancestor. */
    private static long diskBytes(@Nullable Path data) {
        Path existing = Objects.requireNonNullElse(data, Path.of("")).toAbsolutePath();
        while (!Files.exists(existing) && existing.getParent() instanceof Path parent) {
            existing = parent;
        }
        return existing.toFile().getTotalSpace();
    }
}
