package io.sluicemq.store;

import java.util.List;

/**
 * The result of journal recovery.
 *
 * @param checkpoint position of the checkpoint used, or 0
 * @param end position of the next record
 * @param records number of records replayed
 * @param scannedBytes journal bytes scanned
 * @param cutFile the segment whose torn tail was truncated, or null
 * @param cutOffset file offset of the truncation
 * @param cutBytes bytes discarded
 * @param badCheckpoints names of the checkpoint files that were ignored
 */
public record RecoveryReport(
        long checkpoint,
        long end,
        long records,
        long scannedBytes,
        String cutFile,
        long cutOffset,
        long cutBytes,
        List<String> badCheckpoints) {}
