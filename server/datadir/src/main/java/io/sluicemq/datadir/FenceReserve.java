package io.sluicemq.datadir;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.disk.FileSystemDisk;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that holds disk space for the role of a site and for the checkpoints of a fence, so that a planned switch works
 * when another program has filled the disk. A failure is only logged, because the write that needs the space reports it.
 */
public record FenceReserve(Path data) {

    /** The whole reserve. */
    public static final long BYTES = 8 << 20;

    private static final String FILE = "sluicemq.reserve";
    private static final Logger LOG = LoggerFactory.getLogger(FenceReserve.class);

    /** Restores the whole reserve, unless that would take more than half of the free space. */
    public void allocate() {
        Disk disk = new FileSystemDisk(data);
        try (DiskFile file = disk.exists(FILE) ? disk.open(FILE) : disk.create(FILE)) {
            long missing = BYTES - file.sizeBytes();
            if (missing > 0 && missing <= disk.usableBytes() / 2) {
                file.reserve(file.sizeBytes(), missing);
            }
        } catch (IOException e) {
            LOG.debug("Cannot allocate {} in {}", FILE, data, e);
        }
    }

    /** Frees up to this many bytes, and returns whether there were any. */
    public boolean release(long bytes) {
        try (FileChannel file = FileChannel.open(data.resolve(FILE), StandardOpenOption.WRITE)) {
            long size = file.size();
            file.truncate(Math.max(0, size - bytes));
            file.force(true); // a journaling file system may reuse the blocks only after a commit
            return size > 0;
        } catch (IOException e) {
            LOG.debug("Cannot release {} in {}", FILE, data, e);
            return false;
        }
    }
}
