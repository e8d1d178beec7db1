package io.sluicemq.store;

/**
 * Journal settings. They may change between runs on the same directory.
 *
 * @param segmentBytes size of a new segment file; a larger record gets a segment sized to fit
 * @param bufferBytes size of one append buffer
 * @param buffers maximum number of append buffers; claims fail while all are waiting to be written
 * @param maxRecordBytes maximum payload size
 * @param sync when written data is synced
 * @param freeSpaceFloorBytes the journal is full while free disk space is below this value
 * @param readers number of reader threads
 * @param readsPerLoop maximum read batches in flight per event loop
 * @param readBatchBytes maximum payload bytes per read batch; a single record may exceed it
 * @param readAheadBytes size of the read-ahead buffer
 * @param sparseBelow live fraction below which a segment is compacted; 0 disables compaction
 * @param compactionBytesPerSecond maximum copy rate; scanning may be 16 times faster
 * @param maxBytes maximum total size of all segments, including the spare; 0 for no limit
 */
public record LogOptions(
        int segmentBytes,
        int bufferBytes,
        int buffers,
        int maxRecordBytes,
        SyncMode sync,
        long freeSpaceFloorBytes,
        int readers,
        int readsPerLoop,
        int readBatchBytes,
        int readAheadBytes,
        double sparseBelow,
        long compactionBytesPerSecond,
        long maxBytes) {

    public LogOptions {
        check(segmentBytes >= 2 * SegmentHeader.BYTES, "segment size " + segmentBytes);
        check(segmentBytes % SegmentHeader.BYTES == 0, "segment size " + segmentBytes + " is not a multiple of 4096");
        check(bufferBytes >= 256 && bufferBytes % RecordFormat.ALIGNMENT == 0, "buffer size " + bufferBytes);
        check(buffers >= 2 && buffers <= 1024, "buffer count " + buffers);
        check(maxRecordBytes > 0 && maxRecordBytes <= RecordFormat.MAX_PAYLOAD_BYTES,
        "maximum record size " + maxRecordBytes);
        check(freeSpaceFloorBytes >= 0, "disk free limit " + freeSpaceFloorBytes);
        check(readers >= 1, "reader count " + readers);
        check(readsPerLoop >= 1, "reads per event loop " + readsPerLoop);
        check(readBatchBytes >= 1, "read batch size " + readBatchBytes);
        check(readAheadBytes >= 64, "read-ahead size " + readAheadBytes);
        check(sparseBelow >= 0 && sparseBelow <= 1, "compaction threshold " + sparseBelow);
        check(compactionBytesPerSecond >= 1, "compaction rate " + compactionBytesPerSecond);
        check(maxBytes == 0 || maxBytes >= 4L * segmentBytes,
        "maximum size " + maxBytes + " is less than four segments of " + segmentBytes + " bytes");
    }

    /** 64 MiB segments, 8 buffers of 4 MiB, every confirm synced. */
    public static LogOptions defaults() {
        return new LogOptions(64 << 20, 4 << 20, 8, 256 << 20, new SyncMode.Always(), 0, 2, 64, 1 << 20, 256 << 10,
                0.25, 16 << 20, 0);
    }

    public LogOptions withSegmentBytes(int value) {
        return new LogOptions(value, bufferBytes, buffers, maxRecordBytes, sync, freeSpaceFloorBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, sparseBelow, compactionBytesPerSecond,
                maxBytes);
    }

    public LogOptions withBuffers(int count, int bytesEach) {
        return new LogOptions(segmentBytes, bytesEach, count, maxRecordBytes, sync, freeSpaceFloorBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, sparseBelow, compactionBytesPerSecond,
                maxBytes);
    }

    public LogOptions withMaxRecordBytes(int value) {
        return new LogOptions(segmentBytes, bufferBytes, buffers, value, sync, freeSpaceFloorBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, sparseBelow, compactionBytesPerSecond,
                maxBytes);
    }

    public LogOptions withSync(SyncMode value) {
        return new LogOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, value, freeSpaceFloorBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, sparseBelow, compactionBytesPerSecond,
                maxBytes);
    }

    public LogOptions withFreeSpaceFloorBytes(long value) {
        return new LogOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, value, readers, readsPerLoop,
                readBatchBytes, readAheadBytes, sparseBelow, compactionBytesPerSecond,
                maxBytes);
    }

    public LogOptions withReads(int threads, int perLoop, int batchBytes, int aheadBytes) {
        return new LogOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, freeSpaceFloorBytes, threads,
                perLoop, batchBytes, aheadBytes, sparseBelow, compactionBytesPerSecond,
                maxBytes);
    }

    public LogOptions withCompaction(double below, long bytesPerSecond) {
        return new LogOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, freeSpaceFloorBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, below, bytesPerSecond, maxBytes);
    }

    public LogOptions withMaxBytes(long value) {
        return new LogOptions(segmentBytes, bufferBytes, buffers, maxRecordBytes, sync, freeSpaceFloorBytes, readers,
                readsPerLoop, readBatchBytes, readAheadBytes, sparseBelow, compactionBytesPerSecond, value);
    }

    private static void check(boolean good, String what) {
        if (!good) {
            throw new IllegalArgumentException("invalid journal option: " + what);
        }
    }
}
