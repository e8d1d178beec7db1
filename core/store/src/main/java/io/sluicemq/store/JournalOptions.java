package io.sluicemq.store;

/**
 * Journal settings. They may change between runs on the same directory.
 *
 * @param segmentBytes size of a new segment file; a larger record gets a segment sized to fit
 * @param bufferBytes size of one append buffer
 * @param buffers maximum number of append buffers; claims fail while all are waiting to be written
 * @param maxRecordBytes maximum payload size
 * @param sync when written data is synced
 * @param diskFreeLimitBytes the journal is full while free disk space is below this value
 * @param readers number of threads for cold reads; one more reads near the tail
 * @param readsPerLoop maximum read batches in flight per event loop
 * @param readBatchBytes maximum payload bytes per read batch; a single record may exceed it
 * @param readAheadBytes size of the read-ahead buffer
 * @param compactionThreshold live fraction below which a segment is compacted without waiting for a cycle; 0 disables compaction
 * @param compactionBytesPerSecond the copy rate of compaction while nothing else is appended
 * @param maxBytes maximum total size of all segments, including the spare; 0 for no limit
 */
public record JournalOptions(
        int segmentBytes,
        int bufferBytes,
        int buffers,
        int maxRecordBytes,
        SyncMode sync,
        long diskFreeLimitBytes,
        int readers,
        int readsPerLoop,
        int readBatchBytes,
        int readAheadBytes,
        double compactionThreshold,
        long compactionBytesPerSecond,
        long maxBytes) {

    public JournalOptions {
        check(segmentBytes >= 2 * SegmentHeader.BYTES, "segment size " + segmentBytes);
        check(segmentBytes % SegmentHeader.BYTES == 0, "segment size " + segmentBytes + " is not a multiple of 4096");
        check(bufferBytes >= 256 && bufferBytes % JournalRecordFormat.ALIGNMENT == 0, "buffer size " + bufferBytes);
        check(buffers >= 2 && buffers <= 1024, "buffer count " + buffers);
        check(maxRecordBytes > 0 && maxRecordBytes <= JournalRecordFormat.MAX_PAYLOAD_BYTES,
                "maximum record size " + maxRecordBytes);
        check(diskFreeLimitBytes >= 0, "disk free limit " + diskFreeLimitBytes);
        check(readers >= 1, "reader count " + readers);
        check(readsPerLoop >= 1, "reads per event loop " + readsPerLoop);
        check(readBatchBytes >= 1, "read batch size " + readBatchBytes);
        check(readAheadBytes >= 64, "read-ahead size " + readAheadBytes);
        check(compactionThreshold >= 0 && compactionThreshold <= 1, "compaction threshold " + compactionThreshold);
        check(compactionBytesPerSecond >= 1, "compaction rate " + compactionBytesPerSecond);
        check(maxBytes == 0 || maxBytes >= 4L * segmentBytes,
                "maximum size " + maxBytes + " is less than four segments of " + segmentBytes + " bytes");
    }

    /** 64 MiB segments, 8 buffers of 4 MiB, every confirm synced. */
    public static JournalOptions defaults() {
        return new JournalOptions(64 << 20, 4 << 20, 8, 256 << 20, new SyncMode.Always(), 0, 2, 64, 1 << 20, 256 << 10,
                0.25, 16 << 20, 0);
    }

    public JournalOptions withSegmentBytes(int value) {
        return new JournalOptions(value, bufferBytes, buffers, maxRecordBytes, sync, diskFreeLimitBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, compactionThreshold, compactionBytesPerSecond,
                maxBytes);
    }

    public JournalOptions withBuffers(int count, int bytesEach) {
        return new JournalOptions(segmentBytes, bytesEach, count, maxRecordBytes, sync, diskFreeLimitBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, compactionThreshold, compactionBytesPerSecond,
                maxBytes);
    }

    public JournalOptions withMaxRecordBytes(int value) {
        return new JournalOptions(segmentBytes, bufferBytes, buffers, value, sync, diskFreeLimitBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, compactionThreshold, compactionBytesPerSecond,
                maxBytes);
    }

    public JournalOptions withSync(SyncMode value) {
        return new JournalOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, value, diskFreeLimitBytes,
                readers,
                readsPerLoop, readBatchBytes, readAheadBytes, compactionThreshold, compactionBytesPerSecond,
                maxBytes);
    }

    public JournalOptions withDiskFreeLimitBytes(long value) {
        return new JournalOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, value, readers,
                readsPerLoop,
                readBatchBytes, readAheadBytes, compactionThreshold, compactionBytesPerSecond,
                maxBytes);
    }

    public JournalOptions withReads(int threads, int perLoop, int batchBytes, int aheadBytes) {
        return new JournalOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, diskFreeLimitBytes, threads,
                perLoop, batchBytes, aheadBytes, compactionThreshold, compactionBytesPerSecond,
                maxBytes);
    }

    public JournalOptions withCompaction(double below, long bytesPerSecond) {
        return new JournalOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, diskFreeLimitBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, below, bytesPerSecond, maxBytes);
    }

    public JournalOptions withMaxBytes(long value) {
        return new JournalOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, diskFreeLimitBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, compactionThreshold, compactionBytesPerSecond, value);
    }

    private static void check(boolean valid, String detail) {
        if (!valid) {
            throw new IllegalArgumentException("invalid journal option: " + detail);
        }
    }
}
