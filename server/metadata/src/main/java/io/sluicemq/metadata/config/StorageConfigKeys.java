package io.sluicemq.metadata.config;

import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import java.time.Duration;
import java.util.List;

/** Declares the {@code storage} options. */
public final class StorageConfigKeys {

    public static final List<String> SYNC_MODES = List.of("always", "interval", "os");

    public static final Option<String> SYNC = Option.of(
            "sync",
            OptionType.oneOf(SYNC_MODES),
            "When the journal is synced to disk. `always`: before each confirm. `interval`: at least every"
                    + " `sync-interval`. `os`: left to the operating system. With `interval` and `os`, a confirmed"
                    + " message survives a broker crash but may be lost on power failure.")
            .defaultsTo("always");

    public static final Option<Duration> SYNC_INTERVAL = Option.of(
            "sync-interval",
            OptionType.DURATION,
            "With `sync: interval`, the maximum time between syncs, and so the writes at risk on power failure.")
            .between(Duration.ofMillis(1), Duration.ofMinutes(1))
            .defaultsTo(Duration.ofMillis(200));

    public static final Option<Long> DISK_FREE_LIMIT = Option.of(
            "disk-free-limit",
            OptionType.SIZE,
            "Minimum free disk space. Below it producers are blocked; consumers are never blocked. The"
                    + " default is at most a sixteenth of the file system.")
            .atLeast(0L)
            .defaultsTo(64L << 20);

    public static final Option<Integer> MAX_DISK_USAGE = Option.of(
            "max-disk-usage",
            OptionType.PERCENT,
            "Maximum usage of the data directory's file system, by any program. It raises `disk-free-limit` to the"
                    + " remaining share of the size that the file system has at startup.")
            .between(1, 100)
            .defaultsTo(100);

    public static final Option<Long> SEGMENT_SIZE = Option.of(
            "segment-size",
            OptionType.SIZE.where("a multiple of 4KiB", bytes -> bytes % 4096 == 0),
            "Size of a journal segment file. Disk space is reclaimed one segment at a time, so the"
                    + " default is at most 1/128 of the file system or of `max-size`, but at least 1MiB.")
            .between(1L << 20, 1L << 30)
            .defaultsTo(64L << 20);

    /** The value of {@link #STORAGE_MAX_SIZE} that means unlimited. */
    public static final long NO_MAX_SIZE = 0;

    public static final Option<Long> STORAGE_MAX_SIZE = Option.of(
            "max-size",
            OptionType.SIZE.orNone(NO_MAX_SIZE),
            "Maximum total size of the journal segments. At the limit producers are blocked, as on a full disk."
                    + " Must fit four segments. A message that does not fit beside three segments is rejected.")
            .atLeast(1L)
            .defaultsTo(NO_MAX_SIZE);

    public static final ConfigSection STORAGE = new ConfigSection(
            "storage",
            "Journal settings for durable messages.",
            SYNC,
            SYNC_INTERVAL,
            DISK_FREE_LIMIT,
            MAX_DISK_USAGE,
            SEGMENT_SIZE,
            STORAGE_MAX_SIZE);

    private StorageConfigKeys() {}
}
