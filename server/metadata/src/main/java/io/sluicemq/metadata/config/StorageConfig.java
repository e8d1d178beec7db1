package io.sluicemq.metadata.config;

import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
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
    private static final long MIN_SEGMENT_BYTES = Objects.requireNonNull(StorageConfigKeys.SEGMENT_SIZE.min());
    private static final int FREE_LIMIT_DIVISOR = 16;
    /** One active segment, one reserved for acknowledgements, one that can be reclaimed, and one for messages. */
    private static final int MIN_WORKING_SEGMENTS = 4;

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
                    MIN_SEGMENT_BYTES, segmentSize);
        }
        return new StorageConfig(
                storage.get(StorageConfigKeys.SYNC),
                storage.get(StorageConfigKeys.SYNC_INTERVAL),
                Math.max(freeLimit,
                        OptionType.percentOf(diskBytes, 100 - storage.get(StorageConfigKeys.MAX_DISK_USAGE))),
                Math.toIntExact(segmentSize),
                maxSize);
    }

    /** Returns the smallest journal that accepts messages. */
    long minJournalBytes() {
        return (long) MIN_WORKING_SEGMENTS * segmentSize;
    }

    /**
     * Returns the problem if the journal would be full even if it had the whole file system of the data directory. A file
     * system that other data has filled is no problem, because consumers and the operator can free it.
     *
     * @param root the settings from which this configuration was read
     */
    public Optional<ConfigProblem> checkFileSystem(ConfigValues root) {
        Path data = root.find(ServerConfigKeys.DATA).orElse(null);
        long diskBytes = diskBytes(data);
        if (diskBytes == 0 || diskBytes - diskFreeLimit >= minJournalBytes()) {
            return Optional.empty();
        }
        ConfigValues storage = root.section(StorageConfigKeys.STORAGE);
        String cause = "the file system of " + data + " has " + OptionType.SIZE.format(diskBytes)
                + ", and the journal needs four segments of " + OptionType.SIZE.format((long) segmentSize);
        long maxFreeLimit = diskBytes - minJournalBytes();
        if (maxFreeLimit >= 0 && storage.has(StorageConfigKeys.DISK_FREE_LIMIT)
                && storage.get(StorageConfigKeys.DISK_FREE_LIMIT) > maxFreeLimit) {
            return problem(storage, StorageConfigKeys.DISK_FREE_LIMIT,
                    "at most " + OptionType.SIZE.format(maxFreeLimit), cause);
        }
        if (maxFreeLimit >= 0 && OptionType.percentOf(diskBytes,
                100 - storage.get(StorageConfigKeys.MAX_DISK_USAGE)) > maxFreeLimit) {
            return problem(storage, StorageConfigKeys.MAX_DISK_USAGE,
                    "at least " + Math.ceilDiv(100 * minJournalBytes(), diskBytes) + "%", cause);
        }
        long maxSegmentBytes =
                (diskBytes - diskFreeLimit) / MIN_WORKING_SEGMENTS / MIN_SEGMENT_BYTES * MIN_SEGMENT_BYTES;
        if (maxSegmentBytes > 0) {
            return problem(storage, StorageConfigKeys.SEGMENT_SIZE,
                    "at most " + OptionType.SIZE.format(maxSegmentBytes), cause);
        }
        return Optional.of(ConfigProblem.of(root.location(ServerConfigKeys.DATA), ServerConfigKeys.DATA.key(),
                "data is on too small a file system: expected one of at least "
                        + OptionType.SIZE.format(diskFreeLimit + minJournalBytes() + MIN_SEGMENT_BYTES) + ", but "
                        + cause));
    }

    private static Optional<ConfigProblem> problem(ConfigValues storage, Option<?> option, String expected,
            String cause) {
        String key = StorageConfigKeys.STORAGE.key() + "." + option.key();
        return Optional.of(ConfigProblem.of(storage.location(option), key,
                key + " leaves no space for messages: expected " + expected + ", because " + cause));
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
